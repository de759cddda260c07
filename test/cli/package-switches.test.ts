// Bundled packages ignore their debugging and development variables (scripts/package-switches.mjs).
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../support/servers/redis-server.js';
import { newHome, root, runSeq } from '../support/spawn-seq.js';

const SWITCHES = {
  DEBUG: '*',
  CLI_FLAGS_DEBUG: '1',
  DEV: 'true',
  LOG_STREAM: '1',
  LOG_TOKENS: '1',
  NODE_ENV: 'development',
};

/** The variables that the bundle may name, by the reason. */
const REVIEWED = {
  'seq and its supervisors': `SEQ(UENCER)?_.* COMP_.* FIRST_ORDER INVOCATION_ID KUBERNETES_SERVICE_HOST NOTIFY_SOCKET
    SYSTEMD_EXEC_PID CREDENTIALS_DIRECTORY JOURNAL_STREAM`,
  'the system': `COMSPEC HOME HOMEDRIVE HOMEPATH LANG LC_.* LOCALAPPDATA PATH SHELL SYSTEMROOT USER USERPROFILE
    PWD WSL_DISTRO_NAME`,
  'colour and the terminal': `CI CI_NAME COLORTERM COLUMNS FORCE_COLOR INK_SCREEN_READER LINES NO_COLOR OCLIF_COLUMNS
    TEAMCITY_VERSION TERM TERM_PROGRAM.* TMUX`,
  'the settings of S3': `AWS_(EC2_METADATA|ENDPOINT|ENABLE_DEFAULT_SOCKET|LAMBDA_NODEJS|LOGIN|SDK_JS_NODE|SIGV4A)_.*
    AWS_EXECUTION_ENV AWS_REGION`,
  'copied into a printed service': 'NODE_EXTRA_CA_CERTS NODE_USE_SYSTEM_CA SSL_CERT_FILE',
  'read from an empty environment': 'DEV __IS_WSL_TEST__',
  'in code that seq never calls': 'NODE_ENV NODE_OPTIONS NODE_V8_COVERAGE WS_NO_.*',
};

test('the bundle names no variable that has not been reviewed', () => {
  const dist = join(root, 'dist');
  const names = readdirSync(dist, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.c?js$/.test(file))
    .flatMap((file) => readFileSync(join(dist, file), 'utf8').match(/(?<=\benv\d*\??\.)[A-Z_][A-Z\d_]+\b/g) ?? []);
  const reviewed = new RegExp(`^(${Object.values(REVIEWED).join(' ').split(/\s+/).join('|')})$`);
  expect(names).toContain('FORCE_COLOR');
  expect([...new Set(names)].filter((name) => !reviewed.test(name)).sort()).toEqual([]);
});

test('every switch is on → commands print nothing more, and a child inherits the switches', async () => {
  const home = newHome();
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const SEQ_CONFIG = join(home, 'config.yaml');
  writeFileSync(SEQ_CONFIG, `current: &name p\ncontexts: { p: { nodes: [{ id: r1, url: '${redis.url}' }] } }\n`);
  const env = { ...SWITCHES, SEQ_CONFIG, SEQ_NODE_TIMEOUT: '2s' };
  const run = (...words: string[]) => runSeq(home, words, { env, ownProcess: true });
  expect(JSON.parse((await run('cluster', 'init', '--json')).stdout).ok).toBe(true);
  expect(await run('watch', '--once', '-o', 'table')).toMatchObject({
    stdout: expect.stringContaining('r1'),
    stderr: '',
  });
  expect(await run('lock', 'job', '-q', '--', 'printenv', ...Object.keys(SWITCHES))).toMatchObject({
    stdout: `${Object.values(SWITCHES).join('\n')}\n`,
    stderr: '',
  });
});
