// The seven main commands, recovery and locks, each once on real processes. This file keeps them in `npm test`; the
// files that cover them in depth are in the long run.
import { expect, test } from 'vitest';
import { differences, readStreams, withLab, type Lab } from '../../support/lab.js';
import { meddle } from '../../support/node-hands.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';

/** The lease outlasts the stalls of a busy machine, so that the leader changes only when a test asks for it. */
const STEADY = { ttlMs: 5000, runArgs: ['--node-timeout', '2s', '--eager'] };

function operatorOf(lab: Lab) {
  const home = newHome();
  const env = { SEQ_NODE: lab.nodeFlags.join(' '), SEQ_NODE_TIMEOUT: '2s', SEQ_TIMEOUT: '60s' };
  async function text(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runSeq(home, args, { env });
    expect(code, `seq ${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }
  return { text, json: async (...args: string[]) => JSON.parse(await text(...args, '--json')).data };
}

async function positionOf(lab: Lab, key: string) {
  const { status, body } = await lab.submit(await lab.waitForLeader(), [{ key, data: key }]);
  expect(status, body).toBe(200);
  const { height, index } = JSON.parse(body);
  return { height, index };
}

const stopSequencers = (lab: Lab) => Promise.all(lab.sequencers.map(({ name }) => lab.kill(name, 'SIGTERM')));

test('run, status, watch, stepdown and lock → the leader changes on request, and fences grow', () =>
  withLab(STEADY, async (lab) => {
    const seq = operatorOf(lab);
    const receipt = await positionOf(lab, 'first');
    const leader = await lab.waitForLeader();
    const follower = lab.sequencers.find(({ name }) => name !== leader)!.name;
    await seq.json('wait', '--for', `follower=${follower}`);
    expect(await seq.json('status')).toMatchObject({ verdict: 'OK', leader: { id: leader } });
    expect(await seq.text('watch', '--once')).toMatch(new RegExp(`${leader} +LEADER`));

    await seq.json('stepdown', '--to', follower, '--yes');
    expect(await seq.json('status')).toMatchObject({ leader: { id: follower } });
    expect(await positionOf(lab, 'first')).toEqual(receipt);

    const fence = async () => BigInt(await seq.text('lock', 'job', '--', 'sh', '-c', 'echo "$SEQUENCER_FENCE"'));
    const firstFence = await fence();
    expect(await fence()).toBeGreaterThan(firstFence);
  }));

test('stream inspect, repair and epoch heal → a lagging node is filled, and the epochs are equal again', () =>
  withLab({ ...STEADY, sequencers: 1 }, async (lab) => {
    const seq = operatorOf(lab);
    const { height } = await positionOf(lab, 'first');
    await lab.waitForHeight('seq-a', height + 5);
    await stopSequencers(lab);
    await lab.wipe('r3');
    expect((await seq.json('stream', 'inspect')).verdict).not.toBe('OK');

    await seq.json('repair', '--confirm', (await seq.json('repair', 'plan')).digest);
    const streams = await readStreams(lab);
    expect(differences(streams)).toEqual([]);
    expect(streams.get('r3')!.length).toBe(streams.get('r1')!.length);

    const ahead = String(Number((await seq.json('epoch', 'show')).epoch) + 5);
    await meddle(lab, 'r1', (redis) => redis.set('seq:epoch:token', ahead));
    await seq.json('epoch', 'heal', '--confirm', (await seq.json('epoch', 'heal', '--dry-run')).digest);
    const same = { standing: 'same' };
    expect(await seq.json('epoch', 'show')).toMatchObject({ epoch: ahead, nodes: [same, same, same] });
  }));

test('cluster recover → after every node has lost its data, a key gets its first receipt again', () =>
  withLab({ ...STEADY, sequencers: 1 }, async (lab) => {
    const seq = operatorOf(lab);
    const receipt = await positionOf(lab, 'first');
    await stopSequencers(lab);
    await Promise.all(lab.nodes.map(({ name }) => lab.wipe(name)));
    expect((await seq.json('status')).verdict).toBe('CRIT');

    const accepted = ['--accept-possible-loss', '--old-server-is-gone', 'r1,r2,r3'];
    const recover = ['cluster', 'recover', '--store', lab.dataDirectory('seq-a'), ...accepted];
    const { digest } = await seq.json(...recover, '--dry-run');
    expect(await seq.json(...recover, '--confirm', digest)).toMatchObject({ result: 'recovered' });
    await lab.startProcess('seq-a');
    expect(await positionOf(lab, 'first')).toEqual(receipt);
  }));
