// @module-tag slow
// The runbook of docs/DISK.md, line by line, on a fleet of two processes with automatic recovery.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openStoreFolder } from '../../../src/adapters/store/lmdb-reader.js';
import { shellWords } from '../../support/manual/command-lines.js';
import { afterTest, endAllAfterEach, flagsOf, redis } from '../../support/live-sequencers.js';
import { eventually, until } from '../../support/patience.js';
import { diskPages } from '../../support/manual/runbooks.js';
import { filesContaining } from '../../support/search-files.js';
import { startSequencer, type SequencerProcess } from '../../support/sequencer-process.js';
import { newHome, runSeq } from '../../support/spawn-seq.js';
import { runUnderAclRule } from '../../support/servers/under-acl-rule.js';

runUnderAclRule();

endAllAfterEach();

const IDS = ['seq-a', 'seq-b'];
const env = { SEQ_NODE_TIMEOUT: '1s', SEQ_TTL: '5s' };
const [purge, rewrite, forget, prune] = diskPages.find(({ title }) => title === 'Erase the remaining bytes')!.blocks;

test('runbook: erase the remaining bytes → no file has the purged item, and the other lane keeps its receipt', async () => {
  const home = newHome();
  const running = new Map<string, SequencerProcess>();
  let digest = '';
  const run = async (line: string, id = 'seq-a'): Promise<string> => {
    if (line === 'systemctl stop seq-prod') return running.get(id)!.stop().then(String);
    const located = line
      .replace('systemctl start seq-prod', "seq run --id seq-a --lanes 'match-*' --store /var/lib/seq-prod/store --http HOST:PORT")
      .replaceAll('seq-a', id)
      .replaceAll('/var/lib/seq-prod', join(home, 'stores', id))
      .replaceAll('/mnt/backup/seq', join(home, 'backup'))
      .replace('HOST:PORT', '127.0.0.1:0')
      .replace('DIGEST', digest);
    const [program, ...words] = shellWords(located);
    if (program !== 'seq') return execFileSync(program!, words, { encoding: 'utf8' });
    if (words[0] === 'run') {
      const sequencer = startSequencer(home, words.slice(1), { env });
      afterTest(() => sequencer.child.kill('SIGKILL'));
      running.set(id, sequencer);
      return sequencer.url();
    }
    const { code, stdout, stderr } = await runSeq(home, words, { env });
    expect(code, `${located}\n${stdout}${stderr}`).toBe(0);
    digest = /--confirm (\w+)/.exec(stdout + stderr)?.[1] ?? digest;
    return stdout + stderr;
  };
  const follow = async (steps: typeof purge, id?: string): Promise<void> => {
    for (const { line, shows } of steps!) expect(await run(line, id)).toContain(shows ?? '');
  };
  const submit = (lane: string, key: string) =>
    until('a receipt', async () => {
      const url = `${await running.get('seq-a')!.url()}/v1/lanes/${lane}/submit`;
      const answer = await fetch(url, { method: 'POST', body: key, headers: { 'idempotency-key': key } });
      return answer.ok ? ((await answer.json()) as { height: number }).height : undefined;
    });
  const untilStores = async (what: string, holds: (folder: ReturnType<typeof openStoreFolder>) => boolean) => {
    for (const id of IDS)
      await until(what, async () => {
        const folder = openStoreFolder(join(home, 'stores', id, 'store'));
        const isSo = holds(folder);
        await folder.close();
        return isSo || undefined;
      });
  };

  await run(`seq context set prod ${flagsOf({ r1: await redis(), r2: await redis(), r3: await redis() }).join(' ')}`);
  for (const line of ['context use prod', 'cluster init --auto-recover', 'lane add match-7 match-8'])
    await run(`seq ${line}`);
  for (const id of IDS) await run('systemctl start seq-prod', id);
  const keptAt = await submit('match-8', 'kept-item');
  const secretAt = await submit('match-7', 'secret-item');
  await untilStores('the item', (folder) => (folder.chainOf('match-7')?.head().height ?? 0) >= secretAt);
  await run('seq backup create /mnt/backup/seq --store /var/lib/seq-prod/store');
  for (const place of ['stores', 'backup']) expect(filesContaining(join(home, place), 'secret-item')).not.toEqual([]);

  await follow(purge);
  await untilStores('the mark', ({ tombstones }) => tombstones?.get('match-7')?.purge !== undefined);
  for (const id of IDS) {
    await follow(rewrite, id);
    await eventually(() => follow(forget!.slice(0, 1), id));
    await follow(forget!.slice(1), id);
  }
  await follow(prune);
  for (const place of ['stores', 'backup']) expect(filesContaining(join(home, place), 'secret-item')).toEqual([]);
  expect(await submit('match-8', 'kept-item')).toBe(keptAt);
});
