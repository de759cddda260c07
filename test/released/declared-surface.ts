// What a built program declares: commands, settings, codes, schemas, log events and exports. Declarations are found by
// their names, wherever their files lie.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { newHome, root, runSeq } from '../support/spawn-seq.js';
import type { Surface } from './surface.js';

interface Command {
  aliases: string[];
  args: Record<string, { required?: boolean; options?: string[] }>;
  flags: Record<string, Flag>;
}
interface Flag {
  type: 'boolean' | 'option';
  char?: string;
  multiple?: boolean;
  required?: boolean;
  options?: string[];
}
interface Schema {
  $ref?: string;
  type?: string | string[];
  const?: unknown;
  enum?: unknown[];
  required?: string[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
}

const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, 'utf8')) as T;

const commandsOf = (program: string): Record<string, Command> =>
  readJson<{ commands: Record<string, Command> }>(join(program, 'oclif.manifest.json')).commands;

export async function declaredSurface(program: string): Promise<Surface> {
  const sources = readdirSync(join(program, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.d)\.tsx?$/.test(file))
    .map((file) => ({ path: join(program, 'src', file), text: readFileSync(join(program, 'src', file), 'utf8') }));
  const declaring = (start: string): string => {
    const found = sources.find(({ text }) => text.includes(start));
    if (!found) throw new Error(`no file of ${program}/src says "${start}"`);
    return found.path;
  };
  const accepted = await settingsAndCodes(program);
  const inSource = sources.flatMap(({ text }) => text.match(/\bSEQ_[A-Z_]*[A-Z]\b/g) ?? []);
  return {
    ...commands(program),
    ...accepted,
    // The name of a setting's variable is derived from its flag, so the source need not spell it out.
    variables: [...inSource, ...accepted['variables of flags']!],
    'exit codes': exitCodes(readFileSync(declaring('export const EXIT ='), 'utf8')),
    ...schemas(program),
    ...logEvents(declaring('export type SeqEvent =')),
    ...exported(program),
  };
}

function commands(program: string): Surface {
  const facts = ({ aliases, args, flags }: Command): string[] => [
    ...aliases.map((alias) => `alias ${alias}`),
    ...Object.values(args).flatMap(({ required, options = [] }, at) => [
      `argument ${at + 1}`,
      ...(required ? [] : [`argument ${at + 1} is optional`]),
      ...options.map((option) => `argument ${at + 1}=${option}`),
    ]),
    ...Object.entries(flags).flatMap(([name, { type, char, multiple, options = [] }]) => [
      type === 'boolean' ? `--${name}` : `--${name}=`,
      ...(char ? [`-${char} is --${name}`] : []),
      ...(multiple ? [`--${name} repeats`] : []),
      ...options.map((option) => `--${name}=${option}`),
    ]),
    ...(Object.values(flags).some(({ required }) => required) ? [] : ['needs no flag']),
  ];
  return Object.fromEntries(
    Object.entries(commandsOf(program)).map(([id, command]) => [`command ${id.replaceAll(':', ' ')}`, facts(command)]),
  );
}

async function settingsAndCodes(program: string): Promise<Surface> {
  const bin = join(program, 'bin', 'run.js');
  const ask = async <T>(args: string[], env = {}): Promise<{ data: T; warnings: string[] }> =>
    JSON.parse((await runSeq(newHome(), [...args, '-o', 'json'], { bin, env })).stdout);
  const { settings } = (await ask<{ settings: { name: string }[] }>(['config', 'show'])).data;
  // The program warns of unknown variables, so its silence tells which flags have one.
  const flags = ['no-such-flag', ...Object.keys(commandsOf(program)['run']!.flags)];
  const variables = flags.map((flag) => `SEQ_${flag.toUpperCase().replaceAll('-', '_')}`);
  const { data, warnings } = await ask<{ codes: { code: string }[] }>(
    ['explain'],
    Object.fromEntries(variables.map((name) => [name, ''])),
  );
  const unknown = new Set(warnings.map((warning) => /SEQ_\w+/.exec(warning)?.[0]));
  const refusal = await runSeq(newHome(), 'context set a --node redis://127.0.0.1:1 --setting none=1'.split(' '), {
    bin,
  });
  return {
    'settings of the config file': /known: ([\w, ]+)/.exec(refusal.stderr)![1]!.split(', '),
    settings: settings.map(({ name }) => name),
    'variables of flags': variables.filter((name) => !unknown.has(name)),
    'error codes': data.codes.map(({ code }) => code),
  };
}

function exitCodes(source: string): string[] {
  const table = /export const EXIT = \{([^}]*)\}/.exec(source)?.[1] ?? '';
  return [...table.matchAll(/(\w+): (\d+)/g)].map(([, name, code]) => `${name}=${code}`);
}

function schemas(program: string): Surface {
  const folder = join(program, 'schemas');
  return Object.fromEntries(
    readdirSync(folder).map((file) => {
      const whole = readJson<Schema>(join(folder, file));
      return [`schema ${file}`, schemaFacts(whole, whole, '')];
    }),
  );
}

function schemaFacts(whole: Schema, schema: Schema, path: string): string[] {
  const { $ref, type = [], required = [], properties = {}, additionalProperties, items } = schema;
  const referred = $ref
    ?.split('/')
    .slice(1)
    .reduce((within, name) => (within as Record<string, Schema>)[name]!, whole);
  const values = schema.enum ?? ('const' in schema ? [schema.const] : []);
  const forms = [
    ...(schema.anyOf ?? []),
    ...(schema.oneOf ?? []),
    ...(schema.allOf ?? []),
    ...(referred ? [referred] : []),
  ];
  return [
    ...[type].flat().map((one) => `${path}: ${one}`),
    ...values.map((value) => `${path} = ${String(value)}`),
    ...required.map((name) => `${path}.${name} is required`),
    ...forms.flatMap((form) => schemaFacts(whole, form, path)),
    ...Object.entries(properties).flatMap(([name, field]) => schemaFacts(whole, field, `${path}.${name}`)),
    ...(typeof additionalProperties === 'object' ? schemaFacts(whole, additionalProperties, `${path}.*`) : []),
    ...(items ? schemaFacts(whole, items, `${path}[]`) : []),
  ];
}

/** The types that a file exports, by name. */
function typesOf(file: string): { checker: ts.TypeChecker; types: Map<string, ts.Type> } {
  const compiled = ts.createProgram([file], {
    module: ts.ModuleKind.NodeNext,
    strict: true,
    lib: ['lib.es2023.d.ts'],
    types: [],
    typeRoots: [join(root, 'node_modules', '@types')],
  });
  const checker = compiled.getTypeChecker();
  const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(compiled.getSourceFile(file)!)!);
  const declared = (symbol: ts.Symbol): ts.Type =>
    checker.getDeclaredTypeOfSymbol(symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
  return { checker, types: new Map(symbols.map((symbol) => [symbol.name, declared(symbol)])) };
}

const formsOf = (type: ts.Type): ts.Type[] => (type.isUnion() ? type.types : [type]);

/** Each event with its fields, and the words that a field may have. The codes have their own list. */
function logEvents(file: string): Surface {
  const { checker, types } = typesOf(file);
  const words = (field: ts.Symbol): string[] =>
    formsOf(checker.getTypeOfSymbol(field)).flatMap((form) => (form.isStringLiteral() ? [form.value] : []));
  const surface: Surface = {};
  for (const event of formsOf(types.get('SeqEvent')!)) {
    const facts = event
      .getProperties()
      .flatMap((field) => [
        field.name,
        ...(field.name === 'code' ? [] : words(field)).map((word) => `${field.name} = ${word}`),
      ]);
    for (const name of words(event.getProperty('type')!)) (surface[`log event ${name}`] ??= []).push(...facts);
  }
  return surface;
}

/** What another package can import, asked through Node's own resolution, with the members of every type. */
function exported(program: string): Surface {
  const user = newHome();
  mkdirSync(join(user, 'node_modules'));
  symlinkSync(program, join(user, 'node_modules', 'seqctl'));
  const files = ['package.json', ...readdirSync(join(program, 'schemas')).map((file) => `schemas/${file}`)];
  const script = `
    const found = { 'importable files': [] };
    found['import seqctl'] = Object.keys(await import('seqctl'));
    const { createRequire } = await import('node:module');
    for (const file of ${JSON.stringify(files)})
      try { createRequire(process.cwd() + '/')('seqctl/' + file); found['importable files'].push(file); } catch {}
    console.log(JSON.stringify(found));`;
  const surface = JSON.parse(
    execFileSync(process.execPath, ['--input-type=module', '-e', script], { cwd: user, encoding: 'utf8' }),
  ) as Surface;
  writeFileSync(join(user, 'user.mts'), "export * from 'seqctl';");
  surface['types of seqctl'] = [...typesOf(join(user, 'user.mts')).types].flatMap(([type, declared]) => [
    type,
    ...(declared.isClassOrInterface() ? publicMembers(declared).map((member) => `${type}.${member}`) : []),
  ]);
  return surface;
}

const publicMembers = (type: ts.Type): string[] =>
  type
    .getProperties()
    .filter(({ valueDeclaration: at }) => at && !(ts.getCombinedModifierFlags(at) & ts.ModifierFlags.Private))
    .map(({ name }) => name)
    .filter((name) => /^[a-z]/i.test(name));
