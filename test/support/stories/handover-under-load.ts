// A caller submits at a fixed rate, however late the receipts are, and the leader steps down halfway.
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { SequencerClient } from '../../../src/index.js';
import type { Lab } from '../lab.js';
import { eventually, STANDSTILL_MS, until } from '../patience.js';
import { startOpenLoad } from '../states/slowness.js';

/** Requires a receipt for every item, a healthy cluster afterwards, and no restart of a child. Returns the keys. */
export async function handOverUnderLoad(lab: Lab, items: string[], perSecond: number, lane = ''): Promise<string[]> {
  const seq = (...args: string[]) => lab.ask([...args, ...(lane ? ['--lane', lane] : [])], STANDSTILL_MS);
  const leader = async () => ((await seq('status')) as { leader: { epoch: number } | null }).leader;
  const urls = lab.sequencers.map(({ name }) => lab.url(name));
  const client = new SequencerClient({ urls, giveUpMs: STANDSTILL_MS });
  const caller = lane ? client.lane(lane) : client;
  await seq('wait', '--for', 'healthy', '--timeout', '60s');
  const first = await leader();
  const logEnds = lab.sequencers.map(({ name }) => lab.logEnd(name));
  const keys = items.map((_, at) => `load-${at}`);
  const outcomes: Promise<unknown>[] = [];
  const load = startOpenLoad(1000 / perSecond, async () => {
    const at = outcomes.length;
    if (at < items.length) outcomes.push(caller.submit({ key: keys[at]!, data: items[at]! }).then(() => 'ok', String));
    return { status: 200 };
  });
  try {
    await until('half of the items', () => 2 * outcomes.length >= items.length || undefined);
    await seq('stepdown', '--yes', '--timeout', '60s');
    await eventually(async () => expect(Number((await leader())?.epoch)).toBeGreaterThan(Number(first!.epoch)));
    await until('all items', () => outcomes.length === items.length || undefined);
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['ok']));
  } finally {
    load.stop();
    client.close();
  }
  await eventually(async () => expect(await seq('check', 'all')).toMatchObject({ verdict: 'OK' }));
  for (const [at, { name }] of lab.sequencers.entries())
    expect(readFileSync(lab.logFile(name)).subarray(logEnds[at]).toString()).not.toContain('producer restarted');
  return keys;
}
