// What a built program really answers, on one lane, on a fleet and with an application: the exit code and the JSON fields of
// commands, the status and fields of routes, the metrics, and the fields of its log lines.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect } from 'vitest';
import { eventually } from '../support/patience.js';
import type { SequencerProcess } from '../support/sequencer-process.js';
import { answerOf, ndjson, onStage, PATIENT, routesOf, TALLY, type Stage } from './stage.js';
import type { Surface } from './surface.js';

const SEQUENCER = ['--ttl', '10s', '--node-timeout', '2s', '--eager', '--log-level', 'debug'];

/** Commands that change the cluster or wait for it run in this order. */
const CHANGES = {
  'one lane': [
    'wait --for follower=seq-b',
    'submit items.txt',
    'stepdown --yes --to seq-b',
    'wait --for follower=seq-a',
    'repair --yes',
    'hold --for 1m --reason maintenance',
    'resume',
    'stream export --file cluster.seqb',
  ],
  fleet: [
    'wait --for leader --lanes *',
    'submit items.txt --lane orders',
    'lane pin orders --to seq-b',
    'lane unpin orders',
    'lane move orders --to seq-a',
  ],
};
/** Then these run, a few at a time. */
const QUESTIONS = {
  'one lane': [
    'status',
    'status -o ndjson',
    'status --dialect fuel',
    'status --from-bundle cluster.seqb',
    'node list',
    'node list -o ndjson',
    'epoch show',
    'epoch heal --dry-run',
    'history',
    'history -o ndjson',
    'check all',
    'doctor',
    'doctor -o ndjson',
    'doctor --acl',
    'repair plan',
    'repair verify',
    'trace order-1',
    'stream inspect',
    'stream diff',
    'stream verify',
    'stream orphans',
    'stream tail --from 1 --limit 2',
    'stream tail --from 1 --limit 1 --items -o ndjson',
    'cluster init',
    'cluster recover --dry-run',
    'cluster set --dedup-items 5000 --dry-run',
    'config show',
    'config validate',
    'context ls',
    'explain NO_QUORUM',
    'explain NO_SUCH_CODE',
    'status --no-such-flag',
    'status -c no-such-context',
  ],
  fleet: [
    'lane ls',
    'lane ls -o ndjson',
    'status --lanes *',
    'status --lane orders',
    'status --lane no-such-lane',
    'check all --lanes *',
    'doctor --lanes *',
    'history --lanes *',
    'stream verify --lanes *',
    'repair plan --lanes *',
    'lane balance --dry-run',
    'lane drain seq-a --dry-run',
    'lane rm payments --dry-run',
  ],
};
/** In this order, on a cluster with a child, a roster and a backup. */
const OF_AN_APPLICATION = [
  'query null',
  'snapshot',
  'status',
  'store forget --dry-run',
  'cluster upgrade --dry-run',
  'events',
  'backup create backup --store store',
  'backup ls backup',
  'backup verify backup',
  'backup restore backup --store restored',
];
/**
 * These were recorded with exit code 0. They warn or refuse while a sequencer is behind or late with its heartbeat, as
 * happens on a busy machine, so they are repeated until they succeed.
 */
const NEEDS_HEALTHY_SEQUENCERS = /^(check|doctor|stepdown|lane (pin|unpin|move|balance|drain))\b/;
const AT_A_TIME = 3;
const OF_A_LANE = ['/head', '/status', '/blocks/1', '/blocks?from=1&to=1', '/blocks/999999', '/trace?key=order-1'];
const OF_A_PROCESS = ['/livez', '/readyz', '/leader', '/v1/lanes', '/no-such-route'];

export async function liveSurface(program: string): Promise<Surface> {
  const [one, fleet, application] = await Promise.all([
    onStage((stage) => observe(stage, program, null)),
    onStage((stage) => observe(stage, program, 'orders')),
    onStage((stage) => observeApplication(stage, program)),
  ]);
  const named = (mode: string, surface: Surface) =>
    Object.entries(surface).map(([subject, facts]) => [`${mode}: ${subject}`, facts] as const);
  return Object.fromEntries([
    ...named('one lane', one),
    ...named('fleet', fleet),
    ...named('application', application),
  ]);
}

/** `ask` runs a command and `call` makes a request. Both note the facts of the answer in `surface`. */
function observerOf(stage: Stage, program: string) {
  const surface: Surface = {};
  const ask = async (line: string): Promise<void> => {
    const words = line.split(' ');
    const format = words.includes('-o') ? [] : ['-o', 'json'];
    const args = [...words, ...format, ...PATIENT];
    const { code, stdout } = NEEDS_HEALTHY_SEQUENCERS.test(line)
      ? { code: 0, stdout: await eventually(() => stage.succeed(program, args)) }
      : await stage.run(program, args);
    const documents = format.length === 0 ? ndjson(stdout) : [JSON.parse(stdout)];
    surface[`seq ${line}`] = [`exit ${code}`, ...documents.flatMap(factsOfAnswer)];
  };
  const call = async (name: string, url: string, request: RequestInit = {}): Promise<void> => {
    const response = await fetch(url, request);
    const facts = ndjson(await response.text()).flatMap(factsOfAnswer);
    surface[name] = [`status ${response.status}`, ...[...response.headers.keys()].filter(isOurs), ...facts];
  };
  return { surface, ask, call };
}

async function observeApplication(stage: Stage, program: string): Promise<Surface> {
  const { surface, ask, call } = observerOf(stage, program);
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  await stage.succeed(program, ['cluster', 'init', '--auto-recover', ...PATIENT]);
  const child = ['--apply', '--', process.execPath, TALLY];
  const start = () => stage.start(program, 'seq-a', [...SEQUENCER, '--store', 'store', ...child]);
  const first = await start();
  const routes = routesOf(first.address, null);
  await answerOf(`${routes}/submit`, { method: 'POST', body: 'first', headers: { 'idempotency-key': 'first' } });
  await call('POST /submit?wait=result', `${routes}/submit?wait=result`, { method: 'POST', body: 'second' });
  await call('POST /query', `${routes}/query`, { method: 'POST', body: 'null' });
  await call('POST /snapshots', `${routes}/snapshots`, { method: 'POST' });
  for (const path of ['/sync', '/snapshots', '/status']) await call(`GET ${path}`, routes + path);
  for (const line of OF_AN_APPLICATION) await ask(line);
  surface['metrics'] = metricsOf(await answerOf(`${first.address}/metrics`));

  // Only a second term has a gap before it.
  expect(await first.stop()).toBe(0);
  const again = routesOf((await start()).address, null);
  await answerOf(`${again}/submit`, { method: 'POST', body: 'third', headers: { 'idempotency-key': 'third' } });
  await call('GET /terms', `${again}/terms`);
  return surface;
}

/** `lane` is a lane of the fleet, or null for sequencers of one lane. */
async function observe(stage: Stage, program: string, lane: string | null): Promise<Surface> {
  const { surface, ask, call } = observerOf(stage, program);
  writeFileSync(join(stage.home, 'items.txt'), 'one\ntwo\n');
  await stage.succeed(program, ['context', 'set', 'test', '--use', ...stage.nodeFlags]);
  // These set-ups were recorded without automatic recovery.
  await stage.succeed(program, ['cluster', 'init', '--no-auto-recover', ...PATIENT]);
  if (lane !== null) {
    await ask('lane add orders payments');
    expect(surface['seq lane add orders payments']).toContain('exit 0');
  }
  const flags = (id: string) => [...SEQUENCER, '--store', id, ...(lane === null ? [] : ['--lanes', '*'])];
  const first = await stage.start(program, 'seq-a', flags('seq-a'));
  const routes = routesOf(first.address, lane);
  const submit = (key: string): RequestInit => ({ method: 'POST', body: key, headers: { 'idempotency-key': key } });
  await answerOf(`${routes}/submit`, submit('order-1'));
  await answerOf(`${first.address}/readyz`);
  await call('POST /submit', `${routes}/submit`, submit('order-2'));
  await call('POST /submit of a known key', `${routes}/submit`, submit('order-2'));
  const many = (body: string) => ({ method: 'POST', body, headers: { 'content-type': 'application/x-ndjson' } });
  await call('POST /submit of many', `${routes}/submit`, many('{"key":"order-3","data":"3"}\n{"base64":"NA=="}\n'));
  await call('POST /submit of nonsense', `${routes}/submit`, many('nonsense\n'));
  for (const path of OF_A_LANE) await call(`GET ${path}`, routes + path);
  for (const path of OF_A_PROCESS) await call(`GET ${path}`, first.address + path);
  surface['metrics'] = metricsOf(await answerOf(`${first.address}/metrics`));

  const second = await stage.start(program, 'seq-b', flags('seq-b'));
  await answerOf(`${second.address}/readyz`);
  const mode = lane === null ? 'one lane' : 'fleet';
  for (const line of CHANGES[mode]) await ask(line);
  for (let at = 0; at < QUESTIONS[mode].length; at += AT_A_TIME)
    await Promise.all(QUESTIONS[mode].slice(at, at + AT_A_TIME).map(ask));
  if (lane !== null) {
    // The handover of `lane move` expires within seconds, so a slow run may have missed its fields.
    const line = `status --lane ${lane}`;
    const before = surface[`seq ${line}`]!;
    await stageHandover(stage, lane, 'seq-a');
    await ask(line);
    surface[`seq ${line}`]!.push(...before);
  }
  expect(await Promise.all([first.stop(), second.stop()])).toEqual([0, 0]);
  return { ...surface, ...logOf(first) };
}

async function stageHandover(stage: Stage, lane: string, to: string): Promise<void> {
  for (const { url } of stage.servers) {
    const client = new Redis(url);
    await client.set(`seq:${lane}:leader:handover`, to, 'PX', 60_000).finally(() => client.disconnect());
  }
}

const isOurs = (header: string): boolean => /^(x-|seq-|retry-after|location)/.test(header);

/** The path and the type of every field, the kind of the answer, and the code of its error. */
function factsOfAnswer(answer: unknown): string[] {
  const { kind, error } = (answer ?? {}) as { kind?: string; error?: { code?: string } | null };
  return [...(kind ? [`kind ${kind}`] : []), ...(error?.code ? [`code ${error.code}`] : []), ...fieldsOf(answer, '')];
}

function fieldsOf(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return [`${path}: array`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (value === null) return [`${path}: null`];
  if (typeof value !== 'object') return [`${path}: ${typeof value}`];
  return [`${path}: object`, ...Object.entries(value).flatMap(([name, field]) => fieldsOf(field, `${path}.${name}`))];
}

/** Each metric with its type and the names of its labels. Those of Node itself are not ours to promise. */
function metricsOf(text: string): string[] {
  const types = [...text.matchAll(/^# TYPE (seq_\w+) (\w+)$/gm)].map(([, name, type]) => `${name}: ${type}`);
  const labels = [...text.matchAll(/^(seq_\w+)\{(.*)\}/gm)].flatMap(([, name, list]) =>
    [...list!.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].map(([, label]) => `${name}{${label}}`),
  );
  return [...types, ...labels];
}

/** Lines that every run has. Which other events occur depends on timing; their declaration is checked instead. */
const ALWAYS_LOGGED = ['listening', 'started', 'role', 'committed', 'stopped'];

function logOf(sequencer: SequencerProcess): Surface {
  const surface: Surface = {};
  for (const line of sequencer.lines().filter(({ event }) => ALWAYS_LOGGED.includes(String(event))))
    (surface[`log line ${String(line['event'])}`] ??= []).push(...fieldsOf(line, ''));
  return surface;
}
