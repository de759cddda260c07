// Which room of src/ may import which (docs/ARCHITECTURE.md): a table of allowed arrows. An import that has no arrow
// fails, and an arrow that nothing uses fails too, so the table says what is true. Type imports count. No cycles.
import { readdirSync, readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';

/** Rooms that need no arrow. */
const GROUND = ['core/protocol', 'core/base', 'core/format'];

/**
 * Room → rooms that it may import, besides itself and the ground. A file belongs to the longest name here that its
 * path begins with; a single file may have a row of its own.
 */
const ARROWS: Record<string, string> = {
  // The protocol is pure. It, the base and the formats are the ground that every other room may import.
  'core/protocol': '',
  'core/base': '',
  'core/format': '',

  // nodes < view < read < report: ask nodes, judge one cluster, read its stream, report on it.
  'core/nodes': '',
  'core/inspect/view': 'core/nodes',
  'core/read': 'core/inspect/view core/nodes',
  'core/fleet': 'core/nodes',
  'core/inspect': 'core/fleet core/inspect/view core/nodes core/read',

  // lead < follow < lane < host: a leader knows nothing of followers, and a lane nothing of its neighbours.
  'core/lane/lead': 'core/nodes',
  'core/lane/follow': 'core/lane/lead core/nodes',
  'core/lane': 'core/lane/follow core/lane/lead core/nodes core/read',
  'core/host': `
    core/change core/fleet core/lane core/lane/follow core/lane/lead
    core/inspect/view core/nodes`,

  // What operators do stands above the view and the stream. A repair runs a leader's term; a leader never plans one.
  'core/change': 'core/fleet core/inspect/view core/lane/lead core/nodes core/read',
  'core/bench': 'core/change core/nodes',
  'core/lock': 'core/change core/fleet core/nodes',
  'core/submit': 'core/nodes',
  'core/fuel': 'core/inspect/view core/nodes',

  // The outside: each of these knows one package or one format (see "each known to one folder").
  'core/adapters/redis': 'core/fuel',
  'core/adapters/store': '',
  'core/adapters/produce': '',
  'core/adapters/snapshot': '',
  'core/adapters/serve': 'core/fleet core/host core/inspect/view core/nodes',
  'core/adapters/service': '',
  'core/adapters/log': '',
  'core/adapters/lock': '',
  'core/adapters/bundle': 'core/inspect/view core/nodes core/read',
  'core/adapters/backup': 'core/adapters/snapshot core/fleet core/nodes core/read',

  // The command line. Only compose joins the engine to Redis, disk and HTTP; support and config know neither.
  'cli/codes': 'core/fuel core/inspect/view',
  'cli/deploy': 'cli/cluster cli/codes cli/support core/inspect/view',
  'cli/support': 'cli/present core/nodes',
  'cli/config': 'cli/support',
  'cli/present': `
    core/adapters/backup core/adapters/bundle core/bench core/change core/fleet core/fuel core/inspect
    core/inspect/view core/read core/submit lab`,
  'cli/stream': 'cli/present cli/support',
  'cli/submit': 'cli/present cli/support core/nodes core/submit',
  'cli/cluster': 'cli/config cli/support',
  'cli/run': 'cli/cluster cli/config cli/support core/adapters/log core/adapters/serve core/fleet core/host',
  'cli/compose': `
    cli/run core/adapters/service
    core/adapters/lock core/lock
    cli/compose/machine.ts
    cli/cluster cli/compose/open-cluster.ts cli/config cli/present cli/support core/adapters/backup
    core/adapters/bundle core/adapters/log core/adapters/produce core/adapters/serve core/adapters/snapshot
    core/adapters/store core/change
    core/fleet core/fuel core/host core/inspect/view core/lane core/nodes core/read lab`,
  'cli/compose/open-cluster.ts': `
    cli/cluster cli/compose/machine.ts cli/config core/adapters/redis core/fuel core/nodes`,
  'cli/compose/machine.ts': 'core/adapters/redis core/adapters/store core/nodes',
  'cli/command': `
    cli/cluster cli/compose cli/compose/open-cluster.ts cli/config cli/present cli/stream cli/support
    core/adapters/backup core/change core/fleet core/fuel core/inspect core/inspect/view
    cli/compose/machine.ts core/nodes`,
  'cli/start': `
    cli/cluster cli/codes cli/command cli/compose cli/compose/open-cluster.ts cli/config cli/present cli/support
   `,

  // Programs above: the local cluster, the screen, the commands, and what the package offers to other programs.
  lab: 'core/change core/fleet core/inspect/view core/nodes core/read core/submit',
  tui: 'core/fleet core/inspect core/inspect/view core/nodes',
  commands: `
    core/lock cli/run
    cli/cluster cli/codes cli/command cli/compose cli/compose/open-cluster.ts cli/config cli/deploy cli/present
    cli/start cli/stream cli/submit cli/support core/adapters/backup core/adapters/bundle core/adapters/log
    core/adapters/serve core/bench core/change core/fleet core/fuel core/inspect core/inspect/view core/nodes
    core/read core/submit lab tui`,
  client: 'core/nodes core/submit',
  'index.ts': 'client',
  app: '',
};

/** Package → rooms that may import it. */
const PACKAGES: Record<string, string> = {
  ioredis: 'core/adapters/redis',
  lmdb: 'core/adapters/store',
  '@aws-sdk/client-s3': 'core/adapters/backup',
  '@smithy/core': 'core/adapters/backup',
  fastify: 'core/adapters/serve',
  ink: 'tui commands',
  react: 'tui commands',
  '@oclif/core': 'cli commands',
};

/** Where one starts, and what must not be reached from there by any chain of imports. */
const OUT_OF_REACH: [from: RegExp, never: RegExp, why: string][] = [
  [/^core\/lane\//, /^core\/change\/repair\//, 'a leader carries out orders; planning and evidence are an operator’s'],
  [/^core\/(?!adapters\/redis\/)/, /^core\/adapters\/redis\//, 'the engine runs on ports'],
  [/^core\/(?!adapters\/store\/)/, /^core\/adapters\/store\//, 'the engine runs on ports'],
  [/^cli\/present\/[^/]+$/, /^cli\/present\/(cluster|stream)\//, 'the form of a result knows no single answer'],
  [/^cli\/present\/cluster\//, /^cli\/present\/stream\//, 'the answers on a stream use those on its cluster'],
  [/^core\/protocol\//, /^(?!core\/protocol\/)/, 'the protocol is pure'],
  [/^index\.ts$/, /^(cli|commands|lab|tui)\/|^core\/(adapters|lane|host)\//, 'a client is small'],
];

interface Import {
  from: string;
  /** File below src/, or '' for a package. */
  to: string;
  packageName: string;
}

const src = resolve(import.meta.dirname, '../../src');
const files = readdirSync(src, { recursive: true })
  .map(String)
  .filter((file) => /\.tsx?$/.test(file));
const imports = files.flatMap(importsOf);
const own = imports.filter(({ to }) => to !== '');
const graph = new Map(
  files.map((file) => [file, [...new Set(own.filter(({ from }) => from === file).map(({ to }) => to))]]),
);

function importsOf(from: string): Import[] {
  const text = readFileSync(join(src, from), 'utf8').replace(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '');
  const statement = /(?:^|\n)\s*(?:import|export)\b[^;'"]*?from\s*'([^']+)'|(?:^|\n)\s*import\s*'([^']+)'/g;
  const names = [...text.matchAll(statement), ...text.matchAll(/\bimport\(\s*'([^']+)'\s*\)/g)];
  return names.map((match): Import => {
    const name = match[1] ?? match[2] ?? '';
    if (!name.startsWith('.')) return { from, to: '', packageName: name };
    const path = relative(src, resolve(src, dirname(from), name)).replace(/\.js$/, '');
    return { from, to: files.find((file) => file === `${path}.ts` || file === `${path}.tsx`) ?? path, packageName: '' };
  });
}

function roomOf(file: string): string {
  const rooms = Object.keys(ARROWS).filter((room) => file === room || file.startsWith(`${room}/`));
  return rooms.sort((a, b) => b.length - a.length)[0] ?? '';
}

const wordsOf = (text: string): string[] => text.split(/\s+/).filter((word) => word !== '');

/** The files from `start` to the first one that matches, along imports; [] when there is no way. */
function wayTo(start: string, goal: RegExp): string[] {
  const cameFrom = new Map<string, string>([[start, '']]);
  for (const file of cameFrom.keys()) {
    if (file !== start && goal.test(file)) {
      const way = [file];
      while (way[0] !== start) way.unshift(cameFrom.get(way[0]!)!);
      return way;
    }
    for (const next of graph.get(file) ?? []) if (!cameFrom.has(next)) cameFrom.set(next, file);
  }
  return [];
}

/** Every cycle that a depth-first walk meets, as `a → b → a`. */
function cyclesOf(edges: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const path: string[] = [];
  const visit = (file: string): void => {
    const at = path.indexOf(file);
    if (at >= 0) cycles.push([...path.slice(at), file].join(' → '));
    if (at >= 0 || done.has(file)) return;
    path.push(file);
    for (const next of edges.get(file) ?? []) visit(next);
    path.pop();
    done.add(file);
  };
  for (const file of edges.keys()) visit(file);
  return cycles;
}

describe('import arrows', () => {
  test('arrows: every file belongs to a room of the table', () => {
    expect(files.filter((file) => roomOf(file) === '')).toEqual([]);
  });

  test('arrows: every import goes along an arrow of the table', () => {
    const wrong = own.filter(
      ({ from, to }) => ![roomOf(from), ...GROUND, ...wordsOf(ARROWS[roomOf(from)] ?? '')].includes(roomOf(to)),
    );
    expect(wrong.map(({ from, to }) => `${from} → ${to}`).sort()).toEqual([]);
  });

  test('arrows: every arrow of the table is used → nothing is allowed that is not needed', () => {
    const used = new Set(own.map(({ from, to }) => `${roomOf(from)} → ${roomOf(to)}`));
    const arrows = Object.entries(ARROWS).flatMap(([from, to]) => wordsOf(to).map((room) => `${from} → ${room}`));
    expect(arrows.filter((arrow) => !used.has(arrow))).toEqual([]);
  });

  test.each(OUT_OF_REACH)('arrows: %s never reaches %s, by no chain of imports', (from, never) => {
    const ways = files.filter((file) => from.test(file)).map((file) => wayTo(file, never));
    expect(ways.filter((way) => way.length > 0).map((way) => way.join(' → '))).toEqual([]);
  });

  test('arrows: no import cycle anywhere, type imports included', () => {
    expect(cyclesOf(graph)).toEqual([]);
  });

  test('arrows: the walk finds a cycle and names it', () => {
    expect(
      cyclesOf(
        new Map([
          ['a', ['b']],
          ['b', ['c', 'd']],
          ['c', ['b']],
        ]),
      ),
    ).toEqual(['b → c → b']);
  });
});

describe('packages', () => {
  test('arrows: the protocol imports no package, not even of Node', () => {
    const wrong = imports.filter(({ from, packageName }) => from.startsWith('core/protocol/') && packageName !== '');
    expect(wrong.map(({ from, packageName }) => `${from} → ${packageName}`)).toEqual([]);
  });

  test('arrows: ioredis, lmdb, fastify, ink and oclif are each known to one folder', () => {
    const wrong = imports.filter(({ from, packageName }) => {
      const rooms = PACKAGES[packageName];
      return rooms !== undefined && !wordsOf(rooms).some((room) => from.startsWith(`${room}/`));
    });
    expect(wrong.map(({ from, packageName }) => `${from} → ${packageName}`)).toEqual([]);
  });

  test('arrows: every package that is imported is a declared dependency', () => {
    const { dependencies, devDependencies } = JSON.parse(readFileSync(join(src, '../package.json'), 'utf8')) as {
      dependencies: object;
      devDependencies: object;
    };
    const declared = new Set([...Object.keys(dependencies), ...Object.keys(devDependencies)]);
    const isOfNode = (name: string): boolean => name.startsWith('node:') || builtinModules.includes(name);
    const names = imports
      .filter(({ packageName }) => packageName !== '' && !isOfNode(packageName))
      .map(({ packageName }) => packageName.split('/', packageName.startsWith('@') ? 2 : 1).join('/'));
    expect([...new Set(names)].filter((name) => !declared.has(name))).toEqual([]);
  });
});
