// Every requirement and exclusion of the settings table, from every source, in the commands that use the setting.
import { describe, expect, test } from 'vitest';
import { fuelSettings } from '../../../../src/cli/cluster/fuel-settings.js';
import type { ClusterSettings } from '../../../../src/cli/cluster/settings.js';
import { callerFiles } from '../../../../src/cli/compose/caller.js';
import type { Sources } from '../../../../src/cli/config/settings.js';
import { checkServiceSettings, configFileWarnings } from '../../../../src/cli/run/flags.js';
import { runSettings } from '../../../../src/cli/run/settings.js';
import { declarationOf, RULES, type SettingName } from '../../../../src/cli/support/flags/settings-table.js';
import { findViolations } from '../../../../src/cli/config/rules.js';
import type { SeqError } from '../../../../src/core/errors/errors.js';

type Values = Partial<Record<SettingName, string>>;
const ORIGINS = ['flag', 'variable', 'context', 'config file'] as const;
type Origin = (typeof ORIGINS)[number];

/** A setting that the config file does not accept comes from its variable instead. */
function sourcesOf(...parts: [Origin, Values][]): Sources {
  const [flags, env, inContext, inFile] = [{}, {}, {}, {}] as Record<string, never>[];
  for (const [origin, values] of parts)
    for (const [name, text] of Object.entries(values)) {
      const { type, variable, fileKey, file } = declarationOf(name as SettingName);
      if (origin === 'flag') Object.assign(flags!, { [name]: type.parse(text, name) });
      else if (origin === 'variable' || !file) Object.assign(env!, { [variable]: text });
      else Object.assign(origin === 'context' ? inContext! : inFile!, { [fileKey]: text });
    }
  const context = { name: 'prod', entry: { nodes: [], settings: inContext! } };
  return { flags: flags!, env: env!, config: { contexts: {}, settings: inFile! }, configPath: 'config.yaml', context };
}

const CLUSTER = { lane: '', nodeTimeoutMs: 100, nodesFrom: '--node' } as ClusterSettings;
const run = async (sources: Sources) =>
  (await runSettings({ ...sources, flags: { id: 'a', ...sources.flags } }, CLUSTER, [], null, { version: '0.0.0' }))
    .warnings;
const status = (sources: Sources): string[] => (fuelSettings(sources), []);

/** An error's code and message, or `warning` or `accepted`. */
async function outcomeOf(command: () => string[] | Promise<string[]>): Promise<string> {
  try {
    return (await command()).length > 0 ? 'warning' : 'accepted';
  } catch (error) {
    return `${(error as SeqError).code}: ${(error as SeqError).message}`;
  }
}

const HTTP = { http: '127.0.0.1:0' };
const FUEL = { dialect: 'fuel', 'lease-key': 'k' };
/** The first of the values breaks the rule. `fix` is what has to change. */
const ROWS: [values: Values, fix: Values, asFlag: string, elsewhere: string][] = [
  [{ 'http-client-ca': 'ca', ...HTTP }, { 'http-cert': 'c' }, 'USAGE', 'BAD_CONFIG'],
  [{ 'http-client-ca': 'ca' }, { 'http-cert': 'c' }, 'USAGE', 'warning'],
  [{ 'http-key': 'k', ...HTTP }, { 'http-cert': 'c' }, 'USAGE', 'BAD_CONFIG'],
  [{ 'http-key': 'k' }, { 'http-cert': 'c' }, 'USAGE', 'warning'],
  [{ 'http-cert': 'c' }, { 'http-key': 'k' }, 'USAGE', 'CERTIFICATE_UNREADABLE'],
  [{ admin: '127.0.0.1:0' }, HTTP, 'USAGE', 'USAGE'],
  [{ advertise: 'http://a:1' }, HTTP, 'warning', 'warning'],
  [{ 'backup-keep': '9d' }, { backup: '/b' }, 'USAGE', 'USAGE'],
  [{ 'backup-every': '9s' }, { backup: '/b' }, 'warning', 'warning'],
  [{ apply: 'true', producer: 'exec' }, { producer: 'batch' }, 'USAGE', 'USAGE'],
  [{ lanes: '*', lane: 'a' }, { lane: '' }, 'USAGE', 'USAGE'],
  [{ bootstrap: 'true', lanes: '*' }, { lanes: '' }, 'USAGE', 'USAGE'],
  [{ group: 'g' }, { lanes: '*' }, 'USAGE', 'USAGE'],
  [{ capacity: '2' }, { lanes: '*' }, 'warning', 'warning'],
  [{ 'drain-timeout': '0' }, { lanes: '*' }, 'warning', 'warning'],
  [{ 'bootstrap-with': 'a,b' }, { store: '/s' }, 'USAGE', 'USAGE'],
  [{ 'bootstrap-with': 'a,b', store: '/s', bootstrap: 'true' }, { bootstrap: 'false' }, 'USAGE', 'USAGE'],
  [{ dialect: 'fuel' }, { 'lease-key': 'k' }, 'USAGE', 'USAGE'],
  [{ 'lease-key': 'k' }, FUEL, 'USAGE', 'accepted'],
  [{ 'quorum-budget': '1' }, FUEL, 'USAGE', 'accepted'],
  [{ lane: 'a', ...FUEL }, { dialect: 'seq' }, 'USAGE', 'accepted'],
];
const subjectOf = (values: Values) => Object.keys(values)[0] as SettingName;

test('every rule has a row', () => {
  const broken = ROWS.flatMap(([values]) => findViolations(sourcesOf(['flag', values]), [subjectOf(values)]));
  expect(new Set(broken.map(({ rule }) => rule))).toEqual(new Set(RULES));
});

describe.each(ROWS)('%j', (values, fix, asFlag, elsewhere) => {
  const name = subjectOf(values);
  const { [name]: own, ...others } = values;
  const command = ['dialect', 'lease-key', 'quorum-budget', 'lane'].includes(name) ? status : run;

  test.each(ORIGINS)('from a %s, with the other settings from any source', async (origin) => {
    const expected = origin === 'flag' ? asFlag : elsewhere;
    for (const otherOrigin of ORIGINS) {
      const broken = sourcesOf([origin, { [name]: own }], [otherOrigin, others]);
      expect(await outcomeOf(() => command(broken))).toMatch(new RegExp(`^${expected}($|: --${name} )`));
      const fixed = sourcesOf([origin, { [name]: own }], [otherOrigin, { ...others, ...fix }]);
      expect(findViolations(fixed, [name])).toEqual([]);
    }
  });
});

test("the lane of a context → it excludes --lanes as the flag's does", async () => {
  const context = { name: 'prod', entry: { nodes: [], lane: 'a' } };
  await expect(run({ ...sourcesOf(['flag', { lanes: '*' }]), context })).rejects.toThrow('--lane (from context prod)');
});

describe.each(ORIGINS.slice(1))('from a %s', (origin) => {
  const submit = (sources: Sources): string[] => {
    const warnings: string[] = [];
    callerFiles(sources, (text) => warnings.push(text));
    return warnings;
  };
  const print = (sources: Sources) =>
    checkServiceSettings(sources, ['http', 'http-cert', 'http-key', 'http-client-ca', 'lanes']);

  test.each<[Values, run: string, submit: string, print: string, validate: string]>([
    [{ 'http-client-ca': 'ca', ...HTTP }, 'BAD_CONFIG', 'accepted', 'BAD_CONFIG', 'warning'],
    [{ 'http-client-ca': 'ca' }, 'warning', 'accepted', 'BAD_CONFIG', 'warning'],
    [{ 'http-key': 'k', ...HTTP }, 'BAD_CONFIG', 'warning', 'BAD_CONFIG', 'warning'],
    [{ 'http-cert': 'c' }, 'CERTIFICATE_UNREADABLE', 'CERTIFICATE_UNREADABLE', 'CERTIFICATE_UNREADABLE', 'warning'],
    [{ 'backup-keep': '9d' }, 'USAGE', 'accepted', 'warning', 'warning'],
    [{ group: 'g' }, 'USAGE', 'accepted', 'USAGE', 'accepted'],
    [{ 'log-level': 'verbose' }, 'BAD_VALUE', 'accepted', 'warning', 'warning'],
    [{ 'log-level': 'WARN' }, 'accepted', 'accepted', 'accepted', 'accepted'],
    [{ 'dedup-items': '0' }, 'warning', 'accepted', 'accepted', 'warning'],
    [{ 'retain-blocks': '0' }, 'BAD_RETENTION', 'accepted', 'warning', 'warning'],
    [{ capacity: '0', lanes: '*' }, 'USAGE', 'accepted', 'warning', 'warning'],
    [{ 'block-time': '2s' }, 'TTL_TOO_SHORT', 'accepted', 'warning', 'warning'],
    [{ 'block-time': '2s', ttl: '4100ms' }, 'accepted', 'accepted', 'accepted', 'accepted'],
    [{ keep: '6m' }, 'accepted', 'accepted', 'BAD_RETENTION', 'accepted'],
    [{ keep: '6000' }, 'accepted', 'accepted', 'accepted', 'accepted'],
  ])('%j → run: %s, submit: %s, service print: %s, config validate: %s', async (values, ...expected) => {
    const commands = [run, submit, print, configFileWarnings];
    const outcomes = await Promise.all(commands.map((one) => outcomeOf(() => one(sourcesOf([origin, values])))));
    expect(outcomes.map((outcome) => outcome.split(':')[0])).toEqual(expected);
  });

  test.each<[Values, number]>([
    [{ backup: '/backup', 'backup-keep': '1d' }, 0],
    [{ backup: '/backup', 'backup-keep': 'all' }, 0],
    [{ 'node-timeout': '1001ms' }, 1],
    [{ 'node-timeout': '1s' }, 0],
  ])('%j → %i warnings from service print and from config validate', (values, count) => {
    const sources = sourcesOf([origin, values]);
    expect([print(sources).length, configFileWarnings(sources).length]).toEqual([count, count]);
  });
});

test('SEQ_CLUSTER_ID beside nodes that it does not pin → a warning', async () => {
  const sources = { ...sourcesOf(), env: { SEQ_CLUSTER_ID: 'c0ffee.1' } };
  expect(await run(sources)).toEqual([expect.stringContaining('SEQ_CLUSTER_ID is ignored')]);
});

test.each([
  [{ http: ['http://a:1'] }, 1],
  [{ http: ['http://a:1'], lane: 'a' }, 0],
  [{}, 0],
])('SEQ_LANE with the flags %j of a caller → %d warnings that it is ignored', (flags, count) => {
  const warnings: string[] = [];
  callerFiles({ ...sourcesOf(['variable', { lane: 'a' }]), flags }, (text) => warnings.push(text));
  expect(warnings).toHaveLength(count);
});
