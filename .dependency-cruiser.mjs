// The import rules of src/, made of the tables in scripts/rooms.mjs. `npm run rooms` checks them.
import { ARROWS, DOORS, GROUND, OUT_OF_REACH, PACKAGES, wordsOf } from './scripts/rooms.mjs';

const ROOMS = Object.keys(ARROWS);
const anyOf = (names) => `(${names.join('|').replaceAll('.', '[.]')})`;

/** The files of a room, without those of the rooms inside it. */
export function filesOf(room) {
  const inner = ROOMS.filter((other) => other.startsWith(`${room}/`));
  return `^src/${inner.length === 0 ? '' : `(?!${anyOf(inner)}(/|$))`}${anyOf([room])}(/|$)`;
}

function forbid(name, comment, from, to) {
  return { name, comment, severity: 'error', from, to };
}

const arrows = Object.entries(ARROWS).map(([room, others]) => {
  const allowed = [room, ...wordsOf(others), ...(GROUND.includes(room) ? [] : GROUND)];
  const comment = `${room} has no arrow to that room in ARROWS of scripts/rooms.mjs`;
  return forbid(`arrow:${room}`, comment, { path: filesOf(room) }, { path: '^src/', pathNot: allowed.map(filesOf) });
});

const doors = Object.entries(DOORS).map(([folder, files]) => {
  const inside = `^src/${folder}/`;
  const comment = `that file is no door of ${folder} in DOORS of scripts/rooms.mjs`;
  const door = `${inside}${anyOf(wordsOf(files))}[.]tsx?$`;
  return forbid(`door:${folder}`, comment, { pathNot: inside }, { path: inside, pathNot: door });
});

const packages = Object.entries(PACKAGES).map(([name, folders]) =>
  forbid(
    `package:${name}`,
    `only ${folders} may import ${name}`,
    { pathNot: `^src/${anyOf(wordsOf(folders))}/` },
    { path: `(^|/)node_modules/(@types/)?${name}/` },
  ),
);

const outOfReach = OUT_OF_REACH.map(([from, to, why]) =>
  forbid(`reach:${why}`, why, { path: `^src/${from}` }, { path: `^src/${to}`, reachable: true }),
);

export default {
  forbidden: [
    ...arrows,
    ...doors,
    ...packages,
    ...outOfReach,
    forbid('room', 'every file belongs to a room of ARROWS', { path: '^src/', pathNot: ROOMS.map(filesOf) }, {}),
    forbid('cycle', 'no file imports itself by way of others', {}, { circular: true }),
    forbid(
      'pure',
      'the protocol imports no package, not even of Node',
      { path: '^src/core/protocol/' },
      { pathNot: '^src/' },
    ),
    forbid(
      'declared',
      'every package stands in package.json',
      {},
      { dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'unknown'] },
    ),
  ],
  options: {
    tsPreCompilationDeps: true,
    doNotFollow: { path: 'node_modules' },
    moduleSystems: ['es6', 'cjs'],
    skipAnalysisNotInRules: true,
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node', 'default'] },
  },
};
