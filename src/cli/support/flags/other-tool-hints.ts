// Words that operators know from etcdctl, patronictl and redis-cli, and what seq calls the same thing. They only feed
// hints: nothing runs under a foreign name.

export interface Equivalent {
  /** Commands of seq, the best match first. */
  commands: string[];
  /** Why they match. It becomes the `why` of the error. */
  note: string;
}

const HANDOVER: Equivalent = { commands: ['stepdown'], note: 'seq stepdown hands leadership to another sequencer' };
const HEALTH: Equivalent = {
  commands: ['check all', 'status'],
  note: 'seq check all reports health in its exit code, and seq status shows the details',
};
const OVERVIEW: Equivalent = {
  commands: ['status'],
  note: 'seq status shows the leader, the nodes and the sequencers',
};
const MEMBERS: Equivalent = { commands: ['node list', 'status'], note: 'the members of a cluster are its Redis nodes' };
const RESIZE: Equivalent = { commands: ['cluster resize'], note: 'seq cluster resize adds or removes a node' };
const SERVE: Equivalent = { commands: ['run'], note: 'seq run starts a sequencer' };

const COMMANDS = new Map<string, Equivalent>([
  ['version', { commands: ['--version'], note: 'the version is printed by the --version flag' }],
  ['switchover', HANDOVER],
  ['move-leader', HANDOVER],
  ['handover', HANDOVER],
  ['promote', HANDOVER],
  ['demote', HANDOVER],
  [
    'failover',
    { commands: ['stepdown'], note: 'failover is automatic, and seq stepdown changes the leader on request' },
  ],
  ['health', HEALTH],
  ['endpoint health', HEALTH],
  ['cluster health', HEALTH],
  ['cluster-health', HEALTH],
  ['ping', HEALTH],
  ['endpoint', OVERVIEW],
  ['endpoint hashkv', { commands: ['stream verify'], note: 'seq stream verify compares the data of the nodes' }],
  ['cluster status', OVERVIEW],
  ['list', OVERVIEW],
  ['topology', OVERVIEW],
  ['leader', OVERVIEW],
  ['info', OVERVIEW],
  ['member', MEMBERS],
  ['members', MEMBERS],
  ['member add', RESIZE],
  ['member remove', RESIZE],
  ['node add', RESIZE],
  ['node remove', RESIZE],
  ['member update', { commands: ['node replace'], note: 'seq node replace moves a node to another address' }],
  ['alarm', { commands: ['doctor'], note: 'seq doctor lists everything that needs attention' }],
  ['unhold', { commands: ['resume'], note: 'seq resume lifts a hold' }],
  ['lane undrain', { commands: ['lane drain'], note: 'seq lane drain ID --undo cancels a drain' }],
  ['reinit', { commands: ['repair'], note: 'seq repair backfills a node from the other nodes' }],
  [
    'pause',
    {
      commands: ['hold', 'lab pause'],
      note: 'seq hold pauses leader elections, seq lane freeze pauses submissions, and seq lab pause a lab process',
    },
  ],
  [
    'edit-config',
    { commands: ['cluster set'], note: 'seq cluster set changes the settings that all sequencers share' },
  ],
  ['show-config', { commands: ['config show'], note: 'seq config show prints the settings in effect' }],
  ['put', { commands: ['submit'], note: 'seq submit appends items to the chain' }],
  ['serve', SERVE],
  ['server', SERVE],
]);

/** Foreign flag → flags of seq. The first one that the command has is meant. */
const FLAGS = new Map<string, string[]>([
  ...['redis', 'redis-url', 'redis-urls', 'endpoints', 'endpoint', 'nodes', 'host', 'hosts', 'url', 'dcs-url'].map(
    (name): [string, string[]] => [name, ['node']],
  ),
  ['lease-ttl', ['ttl']],
  ['lease', ['ttl']],
  ['election-timeout', ['ttl']],
  ['node-id', ['id', 'on']],
  ['name', ['id']],
  ['data-dir', ['store']],
  ['listen', ['http']],
  ['write-out', ['output']],
  ['format', ['output']],
  ['command-timeout', ['timeout']],
  ['dial-timeout', ['node-timeout']],
  ['candidate', ['to']],
  ['leader', ['expect-leader']],
  ['force', ['yes']],
]);

/** Foreign one-letter flag → its long name. */
const SHORT_FLAGS = new Map([['-w', '--write-out']]);

/** Foreign flags whose equivalent is a variable, because seq takes no credentials on the command line. */
const CREDENTIALS = new Map([
  ['user', 'SEQ_USERNAME'],
  ['username', 'SEQ_USERNAME'],
  ['password', 'SEQ_PASSWORD_FILE or SEQ_PASSWORD'],
  ['cacert', 'SEQ_TLS_CA'],
  ['cert', 'SEQ_TLS_CERT'],
]);

/** Variables in which people expect seq to find its nodes. */
export const FOREIGN_NODE_VARIABLES = [
  'SEQ_NODES',
  'SEQ_ENDPOINTS',
  'SEQ_REDIS',
  'SEQ_REDIS_URL',
  'REDIS_URL',
  'REDIS_URLS',
  'REDIS_NODES',
  'REDIS_HOST',
];

/** Tries the first two words, then the first. */
export function equivalentCommand(words: readonly string[]): Equivalent | undefined {
  return COMMANDS.get(words.slice(0, 2).join(' ')) ?? COMMANDS.get(words[0] ?? '');
}

/** Names without dashes. */
export function equivalentFlags(name: string): string[] {
  return FLAGS.get(name) ?? [];
}

/** `-w` → `--write-out`. Any other flag is returned as it is. */
export function longForeignFlag(flag: string): string {
  return SHORT_FLAGS.get(flag) ?? flag;
}

export function credentialVariable(flag: string): string | undefined {
  return CREDENTIALS.get(flag);
}
