// Small and quiet: what the compiler does not see and what the house rules forbid.
import tseslint from 'typescript-eslint';
import { noLiteralSpread } from './scripts/lint/no-literal-spread.mjs';
import { noPackedAssignment } from './scripts/lint/no-packed-assignment.mjs';

// Rules that ask for types load the whole program, some ten seconds: `npm run check -- --fast` leaves them out.
const typed = {
  '@typescript-eslint/no-floating-promises': 'error',
  '@typescript-eslint/no-misused-promises': ['error', { checksVoidReturn: false }],
  '@typescript-eslint/await-thenable': 'error',
};
const isFast = process.env.SEQ_LINT_FAST === '1';

export default tseslint.config(
  {
    ignores: ['dist/**', '.dist-*/**', '.dev/**', '.cache/**', 'coverage/**'],
  },
  { linterOptions: { reportUnusedDisableDirectives: 'off' } },
  {
    files: ['**/*.{js,mjs,ts,tsx}'],
    rules: {
      eqeqeq: ['error', 'always', { null: 'ignore' }],
      'no-var': 'error',
      'prefer-const': 'error',
      'no-fallthrough': 'error',
      'no-unreachable': 'error',
      'no-self-compare': 'error',
      'no-constant-binary-expression': 'error',
    },
  },
  {
    files: ['**/*.{js,mjs,ts,tsx}'],
    // A recording of a release is never edited.
    ignores: ['test/released/*/**'],
    plugins: { seq: { rules: { 'no-packed-assignment': noPackedAssignment, 'no-literal-spread': noLiteralSpread } } },
    rules: { 'seq/no-packed-assignment': 'error', 'seq/no-literal-spread': 'error' },
  },
  // The compiler finds these in TypeScript.
  { files: ['**/*.{js,mjs}'], rules: { 'no-unused-vars': 'error', 'no-dupe-keys': 'error' } },
  {
    files: ['**/*.{ts,tsx}'],
    extends: [tseslint.configs.base],
    // One program for all: that of the tests holds the source and the benchmarks too.
    languageOptions: { parserOptions: isFast ? {} : { project: 'test/tsconfig.json' } },
    rules: isFast ? {} : typed,
  },
  {
    files: ['src/**/*.{ts,tsx}'],
    rules: {
      'no-console': 'error',
      'no-restricted-properties': [
        'error',
        {
          object: 'process',
          property: 'exit',
          message: 'set process.exitCode and return: process.exit loses piped output',
        },
      ],
      'no-restricted-syntax': [
        'error',
        { selector: "NewExpression[callee.name='Date'][arguments.length=0]", message: 'time is a port' },
      ],
      'max-params': ['error', 5],
    },
  },
  {
    files: ['src/adapters/{store,snapshot,backup}/**/*.ts', 'src/cli/{compose,run}/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        { name: 'node:fs', importNames: ['existsSync'], message: 'It hides errors. Use core/base/missing-file.ts.' },
      ],
    },
  },
  {
    files: ['src/core/protocol/**/*.ts'],
    rules: {
      'no-restricted-globals': ['error', 'setTimeout', 'setInterval', 'process', 'performance'],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random' },
        { object: 'Date', property: 'now' },
      ],
      'no-restricted-syntax': [
        'error',
        { selector: 'AwaitExpression', message: 'protocol/ is pure' },
        { selector: "NewExpression[callee.name='Date']", message: 'protocol/ is pure' },
      ],
    },
  },
  {
    files: ['src/cli/**/*.ts', 'src/commands/**/*.ts', 'src/lab/**/*.ts', 'src/tui/**/*.{ts,tsx}'],
    rules: { 'no-restricted-syntax': 'off' },
  },
);
