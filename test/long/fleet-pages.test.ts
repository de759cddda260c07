// What the documents show of a fleet, run as it stands: the runbook "Add and remove machines", and the game world.
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { SequencerClient } from '../../src/index.js';
import { laneNames } from '../../src/lab/plan.js';
import { startPrometheus } from '../support/servers/prometheus.js';
import { done, fleetPage, follow, labDown, rows } from '../support/manual/runbooks.js';
import { environment, newHome, root } from '../support/spawn-seq.js';

const LIMIT_MS = 600_000;

test(
  'add and remove machines, while every lane is written → each item is in its chain once, in order, and nothing pages',
  async () => {
    onTestFinished(labDown, LIMIT_MS);
    await done('lab up --lanes 8 --sequencers 2', 'context use lab');
    const urls = [...(await rows()).values()].map(({ url }) => url).filter((url) => url.startsWith('http'));
    const prometheus = await startPrometheus(urls);
    onTestFinished(prometheus.stop);
    let isOver = false;
    const write = async (lane: string): Promise<void> => {
      const client = new SequencerClient({ urls, lane });
      const sent: string[] = [];
      const read: unknown[] = [];
      while (!isOver) {
        sent.push(`item-${sent.length}`);
        await Promise.all([client.submit([{ key: sent.at(-1)!, data: lane }]), setTimeout(500)]);
      }
      for await (const { key } of client.followItems({ to: (await client.head()).height })) read.push(key);
      client.close();
      expect(read).toEqual(sent);
    };
    await Promise.all([follow(fleetPage).finally(() => (isOver = true)), ...laneNames(8).map(write)]);
    expect((await rows()).get('seq-a')?.state).toBe('dead');
    // The retired process is still a target.
    await prometheus.untilQuiet('alertname!="SeqSequencerDown"');
    expect(await prometheus.paged()).toEqual([]);
  },
  LIMIT_MS,
);

test(
  'examples/world.mjs → a machine dies, one is added, nobody is lost, nothing is left behind',
  async () => {
    const home = newHome();
    const options = { env: environment(home, { TMPDIR: home }), timeout: LIMIT_MS - 60_000 };
    const { stdout } = await promisify(execFile)(process.execPath, [join(root, 'examples/world.mjs')], options);
    expect(stdout).toMatch(/elm DEAD.*\| fir .*moves sent: (\d+), in the chains: \1\nplayers lost or doubled: 0/s);
    expect(readdirSync(home)).toEqual([]);
  },
  LIMIT_MS,
);
