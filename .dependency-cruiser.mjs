// The import rules of src/, built from the tables in scripts/modules.mjs. `npm run modules` checks them.
import { DEPENDENCIES, PUBLIC_FILES, BASE_MODULES, UNREACHABLE, PACKAGES, wordsOf } from './scripts/modules.mjs';

const DECLARATIONS = '^src/core/format/(schema/declare|schema/json-schema|http/bodies|http/openapi)[.]ts$';

const MODULES = Object.keys(DEPENDENCIES);
const anyOf = (names) => `(${names.join('|').replaceAll('.', '[.]')})`;

/** The files of a module, without those of the modules inside it. */
export function filesOf(module) {
  const inner = MODULES.filter((other) => other.startsWith(`${module}/`));
  return `^src/${inner.length === 0 ? '' : `(?!${anyOf(inner)}(/|$))`}${anyOf([module])}(/|$)`;
}

function forbid(name, comment, from, to) {
  return { name, comment, severity: 'error', from, to };
}

const dependencies = Object.entries(DEPENDENCIES).map(([module, others]) => {
  const allowed = [module, ...wordsOf(others), ...(BASE_MODULES.includes(module) ? [] : BASE_MODULES)];
  const comment = `${module} does not declare that dependency in DEPENDENCIES of scripts/modules.mjs`;
  return forbid(
    `dependency:${module}`,
    comment,
    { path: filesOf(module) },
    { path: '^src/', pathNot: allowed.map(filesOf) },
  );
});

const interfaces = Object.entries(PUBLIC_FILES).map(([folder, files]) => {
  const inside = `^src/${folder}/`;
  const comment = `that file is not in the public interface of ${folder}, see PUBLIC_FILES of scripts/modules.mjs`;
  const publicFiles = `${inside}${anyOf(wordsOf(files))}[.]tsx?$`;
  return forbid(`public:${folder}`, comment, { pathNot: inside }, { path: inside, pathNot: publicFiles });
});

const packages = Object.entries(PACKAGES).map(([name, folders]) =>
  forbid(
    `package:${name}`,
    `only ${folders} may import ${name}`,
    { pathNot: `^src/${anyOf(wordsOf(folders))}/` },
    { path: `(^|/)node_modules/(@types/)?${name}/` },
  ),
);

const unreachable = UNREACHABLE.map(([from, to, why]) =>
  forbid(
    `reach:${why}`,
    why,
    { path: `^src/${from}` },
    { path: to.startsWith('node:') ? `^(node:)?${to.slice(5)}$` : `^src/${to}`, reachable: true },
  ),
);

export default {
  forbidden: [
    ...dependencies,
    ...interfaces,
    ...packages,
    ...unreachable,
    forbid(
      'module',
      'every file belongs to a module of DEPENDENCIES',
      { path: '^src/', pathNot: MODULES.map(filesOf) },
      {},
    ),
    forbid(
      'outputs',
      'import only types from cli/output, so that no command loads zod for its output',
      { path: '^src/', pathNot: '^src/cli/output/' },
      { path: '^src/cli/output/', dependencyTypesNot: ['type-only'] },
    ),
    forbid(
      'declarations',
      'import only types from the declarations, so that neither the server nor the client loads zod for them',
      { path: '^src/', pathNot: `^src/cli/output/|${DECLARATIONS}` },
      { path: DECLARATIONS, dependencyTypesNot: ['type-only'] },
    ),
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
