#!/usr/bin/env node
// A tiled game world on a fleet of sequencers: `node examples/world.mjs`. It needs redis-server, and leaves nothing
// behind.
//
// Each of the 24 tiles is a lane, so it has one owner at a time. Players walk from tile to tile, and whoever enters one
// picks up a coin while there are any. A machine is killed, another one is added, and at the end everything is counted.
//
// This file is both sides. With the argument `tiles` it is the game server: the child of one `seq run`, which serves
// all tiles. Without it, it starts the machines, plays the players and draws the world.
import { execFile, spawn } from 'node:child_process';
import { once, setMaxListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { childDataOf, SequencerClient } from 'seqctl';
import { serve } from 'seqctl/app';

// Without a listener, Node.js opens its debugger on this signal.
process.on('SIGUSR1', () => {});

const WIDTH = 6;
const HEIGHT = 4;
const COINS = 9;
const PLAYERS = [...'ABCDEFGH'];
const STEP_MS = 500;
/** Every player takes this many steps between two events of the story. */
const SCENE_STEPS = 6;

// The rules. A block is { owner, events }, an event is { player, does: 'enter' | 'leave', coins }.

const newTile = () => ({ owner: '', coins: COINS, players: [], events: 0 });

function apply(tile, { owner, events }) {
  tile.owner = owner;
  for (const { player, does, coins } of events) {
    tile.players = does === 'enter' ? [...tile.players, player] : tile.players.filter((other) => other !== player);
    tile.coins -= coins;
    tile.events += 1;
  }
}

/**
 * Only the owner of a tile decides who gets its last coin. It changes nothing here: a block counts once it is
 * committed.
 */
function decide(tile, items) {
  let left = tile.coins;
  return items.flatMap(({ text }) => {
    const [, player, does] = /^([A-Z]) (enter|leave)$/.exec(text) ?? [];
    return player === undefined ? [] : [{ player, does, coins: does === 'enter' && left-- > 0 ? 1 : 0 }];
  });
}

// The game server. Every machine applies every block, so any of them can take a tile over.

function serveTiles() {
  serve({
    initial: newTile,
    produce(tile, { sequencer, items }) {
      return { data: JSON.stringify({ owner: sequencer, events: decide(tile, items) }), taken: items };
    },
    applyBlock: (tile, { text }) => apply(tile, JSON.parse(text)),
  });
}

// The machines: a lab in a temporary folder, and one `seq run --lanes` for each machine.

const SELF = fileURLToPath(import.meta.url);
const SEQ = join(SELF, '../../bin/run.js');
const LANES = Array.from({ length: WIDTH * HEIGHT }, (_, at) => `tile-${at % WIDTH}-${Math.floor(at / WIDTH)}`);

class Machines {
  home = mkdtempSync(join(tmpdir(), 'seq-world-'));
  env = { PATH: process.env.PATH, HOME: this.home, SEQ_NODE_TIMEOUT: '500ms' };
  running = new Map();

  seq(...args) {
    return promisify(execFile)(process.execPath, [SEQ, ...args], { env: this.env });
  }

  /** Resolves with the address of the machine. */
  start(id, signal) {
    signal.throwIfAborted();
    const run = ['run', '-c', 'lab', '--id', id, '--lanes', 'tile-*', '--eager', '--http', '127.0.0.1:0'];
    const args = [SEQ, ...run, '--', process.execPath, SELF, 'tiles'];
    const child = spawn(process.execPath, args, { env: this.env, stdio: ['ignore', 'pipe', 'inherit'] });
    this.running.set(id, child);
    return new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).on('line', (line) => {
        if (line.includes('listening on')) resolve(JSON.parse(line).url);
      });
      signal.addEventListener('abort', reject);
      child.on('close', () => {
        this.running.delete(id);
        reject(new Error(`${id} has ended`));
      });
    });
  }

  async kill(id) {
    const child = this.running.get(id);
    child.kill('SIGKILL');
    await once(child, 'close');
  }

  async stop() {
    await Promise.all([...this.running.keys()].map((id) => this.kill(id)));
    await this.seq('lab', 'down');
    rmSync(this.home, { recursive: true });
  }
}

// The players, and a spectator who knows only what the chains say. Neither has to know which machine owns a tile.

class World {
  tiles = LANES.map(newTile);
  players = PLAYERS.map((name, at) => ({ name, at: 3 * at, steps: 0, sent: 0 }));
  playing = true;

  constructor(urls, signal) {
    this.clients = LANES.map((lane) => new SequencerClient({ urls, lane }));
    this.signal = signal;
  }

  async watch(at) {
    for await (const block of this.clients[at].follow({ from: 1, signal: this.signal }))
      apply(this.tiles[at], JSON.parse(Buffer.from(childDataOf(block))));
  }

  /** Two lanes share no transaction. So a player leaves first, and the key of each item makes it happen once. */
  async play(player) {
    const send = (does) => {
      const item = { key: `${player.name}-${(player.sent += 1)}`, data: `${player.name} ${does}` };
      return this.clients[player.at].submit([item], { signal: this.signal });
    };
    for (await send('enter'); this.playing; player.steps += 1) {
      await sleep(STEP_MS * (0.5 + Math.random()));
      await send('leave');
      player.at = neighbour(player.at);
      await send('enter');
    }
  }

  draw(isUp) {
    const owner = (tile) => (tile.owner === '' || isUp(tile.owner) ? tile.owner : `${tile.owner} DEAD`);
    const cells = (row, text) => `|${row.map((tile) => ` ${text(tile).padEnd(11)}`).join('|')}|`;
    const rule = `+${'------------+'.repeat(WIDTH)}`;
    const rows = Array.from({ length: HEIGHT }, (_, y) => this.tiles.slice(y * WIDTH, (y + 1) * WIDTH));
    const content = ({ players, coins }) => `${players.join('').padEnd(8)}${coins > 0 ? `$${coins}` : ''}`;
    return [...rows.flatMap((row) => [rule, cells(row, owner), cells(row, content)]), rule].join('\n');
  }
}

function neighbour(at) {
  const ways = [at - WIDTH, at + WIDTH, at % WIDTH > 0 ? at - 1 : -1, (at + 1) % WIDTH > 0 ? at + 1 : -1];
  const open = ways.filter((to) => to >= 0 && to < LANES.length);
  return open[Math.floor(Math.random() * open.length)];
}

const sum = (all, count) => all.reduce((total, one) => total + count(one), 0);

async function story(machines, world, walks) {
  const { tiles, players, signal } = world;
  const owns = (id) => tiles.filter(({ owner }) => owner === id).length;
  // A terminal shows the world as it moves. A pipe gets the last picture of each scene.
  const scene = async (caption, isOver, steps = SCENE_STEPS) => {
    const goals = players.map((player) => player.steps + steps);
    const picture = () => `${caption}\n${world.draw((id) => machines.running.has(id))}\n`;
    do {
      await sleep(100, null, { signal });
      if (process.stdout.isTTY) console.log(`\x1b[H${picture().replaceAll('\n', '\x1b[K\n')}\x1b[J`);
    } while (!isOver() || players.some((player, at) => player.steps < goals[at]));
    if (!process.stdout.isTTY) console.log(picture());
  };
  await scene('Three machines share the tiles.', () => ['oak', 'elm', 'ash'].every(owns) && !owns(''));
  await machines.kill('elm');
  await scene('kill -9 elm', () => true, 0);
  await scene(`elm is dead. When its leases end, oak and ash take its ${owns('elm')} tiles.`, () => !owns('elm'));
  await machines.start('fir', signal);
  await scene('fir is added. It reads all tiles, and is handed its share.', () => owns('fir') > 0);
  world.playing = false;
  await walks;
  const sent = sum(players, (player) => player.sent);
  const recorded = () => sum(tiles, ({ events }) => events);
  await scene('The players stand still.', () => recorded() >= sent, 0);

  const isOnlyAt = ({ name, at }) =>
    tiles.every((tile, i) => tile.players.filter((one) => one === name).length === Number(i === at));
  const misplaced = players.filter((player) => !isOnlyAt(player)).length;
  const twice = sum(tiles, ({ coins }) => Math.max(0, -coins));
  console.log(`moves sent: ${sent}, in the chains: ${recorded()}`);
  console.log(`players lost or doubled: ${misplaced}\ncoins given twice: ${twice}`);
  return recorded() === sent && misplaced + twice === 0;
}

async function main() {
  const machines = new Machines();
  const over = new AbortController();
  setMaxListeners(0, over.signal);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => over.abort());
  process.stdout.on('error', () => over.abort());
  process.exitCode = 1;
  let world;
  try {
    console.log('Starting three Redis servers and three machines.');
    await machines.seq('lab', 'up', '--sequencers', '1');
    await machines.seq('lane', 'add', '-c', 'lab', ...LANES);
    const urls = await Promise.all(['oak', 'elm', 'ash'].map((id) => machines.start(id, over.signal)));
    world = new World(urls, over.signal);
    const walks = Promise.all(world.players.map((player) => world.play(player)));
    const beside = Promise.all([walks, ...LANES.map((_, at) => world.watch(at))]);
    if ((await Promise.race([story(machines, world, walks), beside])) === true) process.exitCode = 0;
  } catch (error) {
    if (!over.signal.aborted) console.error(error.message);
  } finally {
    over.abort();
    for (const client of world?.clients ?? []) client.close();
    await machines.stop();
  }
}

await (process.argv[2] === 'tiles' ? serveTiles() : main());
