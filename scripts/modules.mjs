// The modules of src/, their dependencies and their public interfaces (docs/ARCHITECTURE.md). Type imports count.
// .dependency-cruiser.mjs builds its rules from these tables, and `npm run modules` checks them.
// test/unit/modules.test.ts also fails on an entry that nothing uses, so the tables describe the real structure.

/** Every other module may import these without declaring the dependency. */
export const BASE_MODULES = ['core/protocol', 'core/base', 'core/format'];

/**
 * Module → the modules that it may import, besides the base modules. A file belongs to the longest name here that its
 * path begins with. A single file may have a row of its own.
 */
export const DEPENDENCIES = {
  // protocol < base < format: the base modules.
  'core/protocol': '',
  'core/base': 'core/protocol',
  'core/format': 'core/base core/protocol',

  // nodes < view < stream < report: ask the nodes, evaluate one lane, compare its streams, report on it.
  // core/read delivers committed blocks. It uses the view, and nothing in core/inspect uses core/read.
  'core/nodes': '',
  'core/fleet': 'core/nodes',
  'core/inspect/view': 'core/fleet core/nodes',
  'core/read': 'core/inspect/view core/nodes',
  'core/inspect/stream': 'core/inspect/view core/nodes',
  'core/inspect': 'core/fleet core/inspect/stream core/inspect/view core/nodes',

  // lead < follow < lane < host: a leader knows nothing of followers, and a lane nothing of its neighbours.
  'core/lane/lead': 'core/nodes',
  'core/lane/follow': 'core/lane/lead core/nodes',
  'core/lane': 'core/lane/follow core/lane/lead core/nodes core/read',
  'core/routing': '',
  'core/host':
    'core/change core/fleet core/inspect/view core/lane core/lane/follow core/lane/lead core/nodes core/read',

  // What operators do stands above the view and the stream. A repair runs a leader's term; a leader never plans one.
  'core/change': 'core/fleet core/inspect/stream core/inspect/view core/lane/lead core/nodes core/read',
  'core/bench': 'core/change core/nodes',
  'core/lock': 'core/change core/fleet core/nodes',
  'core/submit': 'core/nodes',
  'core/backup': 'core/fleet',
  'core/produce': '',
  'core/replay': 'core/fleet core/produce',
  'core/fuel': 'core/inspect/view core/nodes',

  // The outside: each of these knows one package or one format (see PACKAGES).
  'core/adapters/redis': 'core/fuel',
  'core/adapters/store': '',
  'core/adapters/produce': '',
  'core/adapters/snapshot': 'core/nodes',
  'core/adapters/serve': 'core/fleet core/host core/inspect core/inspect/view core/nodes core/routing',
  'core/adapters/service': '',
  'core/adapters/log': '',
  'core/adapters/lock': '',
  'core/adapters/bundle': 'core/inspect/stream core/inspect/view core/nodes',
  'core/adapters/backup': 'core/adapters/snapshot core/backup core/nodes core/read',

  // The command line. Only compose joins the engine to Redis, disk and HTTP; support and config know neither.
  'cli/codes': 'core/fuel core/inspect core/inspect/view',
  'cli/deploy': 'cli/cluster cli/codes cli/support core/inspect/view',
  'cli/output': '',
  'cli/support': 'cli/present core/nodes',
  'cli/config': 'cli/support',
  'cli/present': `
    cli/output core/adapters/bundle core/backup core/bench core/change core/fleet core/fuel core/inspect
    core/inspect/stream core/inspect/view core/read core/submit lab`,
  'cli/stream': 'cli/output cli/present cli/support client',
  'cli/submit': 'cli/output cli/present cli/support core/nodes core/submit',
  'cli/cluster': 'cli/config cli/support core/nodes',
  'cli/run': `
    cli/cluster cli/config cli/support core/adapters/log core/adapters/serve core/backup core/fleet core/host
    core/nodes lab`,
  'cli/compose': `
    cli/cluster cli/compose/machine.ts cli/compose/open-cluster.ts cli/config cli/output cli/present cli/run
    cli/support core/adapters/backup core/adapters/bundle core/adapters/lock core/adapters/log core/adapters/produce
    core/adapters/serve core/adapters/service core/adapters/snapshot core/adapters/store core/backup core/change
    core/fleet core/fuel core/host core/inspect/view core/lane core/lock core/nodes core/produce core/read core/replay
    client core/submit lab`,
  'cli/compose/open-cluster.ts': `
    cli/cluster cli/compose/machine.ts cli/config core/adapters/redis core/fuel core/nodes`,
  'cli/compose/machine.ts': 'core/adapters/bundle core/adapters/redis core/adapters/store core/nodes',
  'cli/command': `
    cli/cluster cli/compose cli/compose/machine.ts cli/compose/open-cluster.ts cli/config cli/output cli/present
    cli/stream cli/support core/backup core/change core/fleet core/fuel core/inspect core/inspect/view core/nodes`,
  'cli/start': `
    cli/cluster cli/codes cli/command cli/compose cli/compose/machine.ts cli/config
    cli/present cli/support core/fleet core/nodes`,

  // Programs above: the local cluster, the screen, the commands, and what the package offers to other programs.
  lab: 'core/change core/fleet core/inspect/view core/nodes core/read core/submit',
  tui: 'core/fleet core/inspect core/inspect/view core/nodes',
  commands: `
    cli/cluster cli/codes cli/command cli/compose cli/compose/open-cluster.ts cli/config cli/deploy cli/output
    cli/present cli/run cli/start cli/stream cli/submit cli/support core/adapters/backup core/adapters/bundle
    core/adapters/log core/adapters/serve core/backup core/bench core/change core/fleet core/fuel core/inspect
    core/inspect/stream core/inspect/view core/lock core/nodes core/read core/replay core/submit lab tui`,
  client: 'core/fleet core/nodes core/submit',
  'index.ts': 'client',
  app: '',
};

/**
 * Module → its public interface: the only files that other modules may import. A barrel file would load them all.
 * core/base, core/format, core/nodes and core/fleet are shared utilities, and all of their files are public.
 */
export const PUBLIC_FILES = {
  'core/protocol': `
    backoff configuration copies describe divergence election fence fork lane-settings leading ledger lock members
    no-answer node-progress open-settings producers provenance quorum reconfigure refusals roster standing term
    freeze term-codes term-state types`,
  'core/read': 'divergence offline orphans peer-archives tail tail-archive tail-peer tail-recovered',
  'core/inspect': `
    report/doctor-registry view/findings/registry view/findings/topic view/service view/cluster-report view/in-flight
    report/check report/check-read report/doctor report/doctor-finding report/doctor-lanes report/doctor-memory
    report/status survey/scoped-report view/observable view/report-text view/callers
    report/event-log report/history report/timeline report/trace report/wait
    stream/chunks stream/matrix stream/matrix-diff stream/strays
    stream/stream-findings stream/verify survey/fleet survey/overview survey/reader survey/scope survey/survey
    survey/hanging view/findings/cordon survey/fleet-report
    view/copies view/delays view/fleet-facts view/lane-load view/leader-view view/pending-text view/write-refusal
    survey/whole view/check-answer view/cluster-view view/epochs view/findings/quorum view/findings/facts
    view/planner/consequences view/planner/stages view/planner/starts view/statements view/verdict view/unfinished
    view/findings/remedies view/forks view/inspect view/lease view/model view/no-answer view/power-cut view/presence
    view/freeze view/reach-command view/restart-safety view/silent-sequencers view/standstill view/why-unable view/words`,
  'core/lane': `
    copies/uncopied-budget fatal-error follow/backfill-budget follow/bring-up follow/catch-up
    lead/inbox lead/queue-time lead/repair-order lead/term-driver lone-schedule
    older-blocks options own-presence require-on-chain sequencer terms/replicated-log`,
  'core/routing': 'envelope forwarded-answer leader-port read-index relay-routing submission-routing',
  'core/host': `abandoned-chains directory host ports start/agreed-settings start/copied-store start/held-chain
    start/init-guard start/ports start/preflight start/remembered start/start-reporter`,
  'core/change': `
    cordon/cordon
    auto-recover edit-roster members/add-lanes members/admitted-lanes members/cluster-change members/default-lane
    members/every-lane members/lane-changes members/lane-nodes members/remove-lanes operate/await-admission
    operate/bootstrap operate/change-members operate/epoch operate/free-locks operate/hold operate/readmit-damaged
    operate/replace-node operate/stepdown operate/stepdown-plan operate/unfit-nodes
    recovery/known-stores recovery/lane-gaps recovery/next-steps recovery/two-chains
    recovery/plan recovery/read-store recovery/recovery recovery/unattended recovery/unused-cluster
    repair/evidence repair/plan
    repair/repair repair/undo steer/drain-process steer/fleet-state steer/only-copies
    steer/place-lanes freeze-lanes operate/frozen-lanes take-snapshots upgrade`,
  'core/bench': 'bench leftovers',
  'core/produce': 'apply batch child-feed child-host child-messages exec timeouts',
  'core/replay': 'replay-lanes',
  'core/lock': 'await-lease errors lease lock-nodes readmit',
  'core/submit': `
    batch call checkpoint faults item-stream on-abort query sequencers session source state-files submit text-form
    attempts memory-shares transport turns`,
  'core/fuel': 'check describe diff matrix probe types verify view',
  client: 'client items lane-events lane-feed types',
  lab: `
    act application chaos/faults/index chaos/report chaos/run demo demo-file down environment fleet/demo plan processes
    scenario/catalog scenario/running-lab scenario/stage self state status up`,
  tui: `
    event-feed lines once session sources/fleet-source sources/lane-source sources/other-lanes sources/poller
    sources/source terminal/theme`,
  'core/adapters/redis': 'bench-lane follow-name fuel/fuel-node keys node node-certificates rights shared/lines',
  'core/adapters/store': `
    chain-file disk-kind journal/errors lane-stores lmdb-reader migrate restore run-record-file store-errors
    take-over-chain`,
  'core/adapters/produce': 'child-process shown-command',
  'core/adapters/snapshot': 'folder peer scratch',
  'core/adapters/serve': `
    advertised-url bounds http-files http-peers listen metrics/cluster-reading metrics/fleet-reading server tokens
    waiting-server watch-leaders watch-tokens`,
  'core/adapters/service': 'service-manager',
  'core/adapters/log': 'log',
  'core/adapters/lock': 'job job-processes',
  'core/adapters/bundle': 'export file format node writer',
  'core/adapters/backup': 'folder-target peer-source s3-settings s3-target',
  'core/backup': `
    ahead backed-blocks catalog chain-state current errors expire files holdings listed-lanes lost-notes
    prove-snapshots prune prune-schedule ranges read read-history recoveries restore-plan restore-refusal save segments
    saved-ranges snapshots source surplus target verify`,
};

/** Package → modules that may import it. */
export const PACKAGES = {
  ioredis: 'core/adapters/redis',
  lmdb: 'core/adapters/store',
  '@aws-sdk/client-s3': 'core/adapters/backup',
  '@smithy/core': 'core/adapters/backup',
  fastify: 'core/adapters/serve',
  ink: 'tui commands',
  react: 'tui commands',
  '@oclif/core': 'cli commands',
};

/** Where one starts, what must not be reached from there by any chain of imports, and why. */
export const UNREACHABLE = [
  ['core/lane/', 'core/change/repair/', 'a leader carries out orders; planning and evidence are an operator’s'],
  ['core/(?!adapters/redis/)', 'core/adapters/redis/', 'the engine runs on ports'],
  ['core/(?!adapters/store/)', 'core/adapters/store/', 'the engine runs on ports'],
  ['core/host/', 'core/adapters/', 'the host runs on ports'],
  ['core/(lane|routing)/', 'node:https?', 'lanes and routing reach other sequencers through ports'],
  ['core/(lane|routing)/', 'core/base/http-connection', 'the HTTP client is behind those ports'],
  ['core/backup/', 'core/adapters/', 'backups are planned and compacted on ports'],
  ['core/(produce|replay)/', 'core/adapters/', 'a child is supervised through the process port'],
  ['core/inspect/', 'core/read/', 'readers of blocks use the diagnosis, so the diagnosis cannot use them'],
  ['core/inspect/', 'core/change/', 'looking changes nothing'],
  ['cli/present/[^/]+$', 'cli/present/(cluster|stream)/', 'the form of a result knows no single answer'],
  ['cli/present/cluster/', 'cli/present/stream/', 'the answers on a stream use those on its cluster'],
  ['index[.]ts$', '(cli|commands|lab|tui|core/(adapters|lane|host))/', 'a client is small'],
];

/** @param {string} text */
export const wordsOf = (text) => text.split(/\s+/).filter((word) => word !== '');
