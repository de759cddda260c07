// Bearer tokens and their scopes. A token file has a line for each token: the token, then its scopes. A token without a
// scope may submit, read and get metrics, and `read:t-*` is a scope for the lanes that fit. The file is read again when
// it changes, so tokens are replaced while the server runs: add the new one below on every sequencer, move it to the
// top, remove the old one.
import { resolve } from 'node:path';
import { DEFAULT_LANE } from '../../../core/text/default-lane.js';
import { decodeSavedLines } from '../../../core/text/saved-text.js';
import { shellWord } from '../../../core/errors/step-lines.js';
import { advice, program, shellLine, type NextStep } from '../../../core/errors/steps.js';
import { SeqError } from '../../../core/errors/errors.js';
import { lanePattern } from '../../../core/fleet/pattern.js';
import { HELD_LANE } from '../../../core/format/heartbeat/process-lane.js';
import type { SecretFiles } from '../../../core/ports/secret-files.js';
import { directFiles } from './direct-files.js';
import { isFileGone, Revocations } from './revocations.js';
import { readTokenNames } from './token-names.js';
import { isPlaceholder } from './token-placeholders.js';

const SCOPES = ['submit', 'read', 'metrics'] as const;
/** `lanes` exists only with a pattern, so no token has it by default. */
export type Scope = (typeof SCOPES)[number] | 'lanes';

export interface HttpToken {
  token: string;
  /** For every lane. */
  scopes: readonly Scope[];
  laneScopes?: readonly LaneScope[];
  /** Its line in the token file. */
  line?: number;
  /** From the `# name:` comment above that line. */
  name?: string | undefined;
}

interface LoadedToken extends HttpToken {
  /** Its line, without surrounding or repeated white space. */
  text: string;
}

interface LaneScope {
  scope: Scope;
  pattern: string;
  fits(lane: string): boolean;
}

/** Room for a token for each of 10,000 lanes. */
const MOST_BYTES = 1024 * 1024;
/** A file that has outgrown that limit is still read, to see which tokens it has kept. */
const MAX_READ_BYTES = 4 * MOST_BYTES;
const RETRY_MS = 500;

/** The first line's token, for a caller. Throws SeqError 78. */
export function readTokenFile(path: string): string {
  return parseTokens(path, readText(path, directFiles))[0].token;
}

/**
 * The tokens of a file that may change. An invalid file only revokes: a loaded token stays while its line is unchanged.
 * Its other lines grant nothing, because the first half of a wrapped line is a token with full access.
 */
export class TokenFile {
  private tokens: readonly LoadedToken[] = [];
  private firstValidToken = '';
  /** Undefined while the file is invalid. */
  private version: string | undefined;
  /** A file that is of no use is not read for every request. */
  private refused: { version: string; until: number; problem: SeqError } | undefined;
  private readonly revocations = new Revocations<LoadedToken>(({ text }) => text);

  /** Throws SeqError 78. */
  constructor(
    private readonly path: string,
    private readonly files: SecretFiles = directFiles,
  ) {
    this.reload();
  }

  /**
   * The accepted tokens, which may be none. Looks at the file each time: a script takes the next step of a rotation as
   * soon as it has written it.
   */
  current(): readonly HttpToken[] {
    const version = this.files.version(this.path);
    if (version === this.version) return this.tokens;
    if (version === this.refused?.version && performance.now() < this.refused.until) return this.tokens;
    this.load();
    return this.tokens;
  }

  /** The token for calls to other sequencers, which is the first one of the last valid file. */
  peerToken(): string {
    this.current();
    return this.firstValidToken;
  }

  /** Present while a change of the file is not in force yet. Requests wait for it. */
  pendingChange(): Promise<void> | undefined {
    return this.files.pendingChange(this.path);
  }

  /** Why the file's present content is not in force. */
  problem(): SeqError | undefined {
    this.current();
    const { refused } = this;
    return refused?.version === this.files.version(this.path) ? refused.problem : undefined;
  }

  /** Reads the file now. Throws SeqError 78 if it is invalid. */
  reload(): void {
    const problem = this.load();
    if (problem) throw problem;
  }

  private load(): SeqError | undefined {
    const version = this.files.version(this.path);
    let text: string | undefined;
    try {
      text = readText(this.path, this.files);
      const tokens = parseTokens(this.path, text);
      if (!hasFullAccess(tokens[0]))
        throw refusal(
          this.path,
          `the first token in ${this.path} does not have full access`,
          'the sequencers use that token to forward submissions to each other and to read blocks',
        );
      this.tokens = tokens;
      this.firstValidToken = tokens[0].token;
      this.version = version;
      this.refused = undefined;
      this.revocations.clear();
      return undefined;
    } catch (error) {
      const problem = error as SeqError;
      this.version = undefined;
      this.refused = { version, until: performance.now() + RETRY_MS, problem };
      if (text !== undefined || isFileGone(problem.cause))
        this.revocations.compare(this.tokens, (text ?? '').split('\n').map(normalizeLine));
      this.tokens = this.revocations.withoutRevoked(this.tokens);
      return problem;
    }
  }
}

/** Sequencers call each other with such a token. */
export function hasFullAccess({ scopes }: HttpToken): boolean {
  return scopes.length >= SCOPES.length;
}

function readText(path: string, files: SecretFiles): string {
  try {
    if (files.size(path) > MAX_READ_BYTES) throw Object.assign(new Error('it is far too large'), { code: 'EFBIG' });
    return decodeSavedLines(files.read(path));
  } catch (error) {
    throw refusal(path, `the token file ${path} cannot be read`, (error as Error).message, error);
  }
}

function normalizeLine(line: string): string {
  return line.trim().replace(/\s+/g, ' ');
}

function parseTokens(path: string, text: string): [LoadedToken, ...LoadedToken[]] {
  const refuse = (message: string, why: string): SeqError => refusal(path, message, why);
  if (text.length > MOST_BYTES)
    throw refuse(`the token file ${path} is larger than ${MOST_BYTES} bytes`, 'each token should be one short line');
  const names = readTokenNames(text);
  const [first, ...others] = text
    .split('\n')
    .map((line, at) => ({ raw: line, line: normalizeLine(line), number: at + 1 }))
    .filter(({ line }) => line !== '' && !line.startsWith('#'))
    .map(({ raw, line, number }): LoadedToken => {
      const [token = '', words, ...rest] = line.split(/\s+/);
      const missing = whyNoToken(token, raw);
      if (missing !== undefined) throw refuse(`line ${number} of the token file ${path} has no token`, missing);
      const named = words?.split(',') ?? SCOPES;
      const scopes = named.filter(isScope);
      const laneScopes = named.flatMap((word) => laneScopeOf(word) ?? []);
      const isUnderstood = rest.length === 0 && scopes.length + laneScopes.length === named.length;
      if (/^[\x21-\x7e]{8,4096}$/.test(token) && isUnderstood)
        return { token, scopes, laneScopes, line: number, name: names.get(number), text: line };
      throw refuse(
        `the token file ${path} does not hold a token in each line: see line ${number}`,
        'each line is a token of at least 8 printable ASCII characters, optionally followed by scopes from ' +
          `${SCOPES.join(',')}; submit and read may name lanes, as in submit:t-*,read:t-1; ` +
          'the scope lanes must name them, as in lanes:t-*',
      );
    });
  if (first === undefined) throw refuse(`the token file ${path} is empty`, 'the file needs at least one token');
  return [first, ...others];
}

/** A template that was rendered without its variable leaves text that anybody can guess. */
function whyNoToken(word: string, line: string): string | undefined {
  if (word.split(',').some((part) => isScope(part.split(':', 1)[0]!)) || isLanesScopeAlone(line))
    return (
      "the line begins with scopes instead of a token, which happens when a template's variable for " +
      'the token is empty'
    );
  return isPlaceholder(word) ? 'the line begins with a template variable that was not expanded' : undefined;
}

/** A token file may have a token such as `lanes:3f9a7c21d0`, so the prefix alone proves nothing. */
function isLanesScopeAlone(line: string): boolean {
  const parts = line.trim().split(',');
  return /^\s|[*,]/.test(line) && parts.every((part) => laneScopeOf(part)?.scope === 'lanes');
}

function refusal(path: string, message: string, why: string, cause?: unknown): SeqError {
  return new SeqError({
    code: 'HTTP_TOKEN_FILE',
    message,
    why,
    changed: 'nothing',
    next: stepsFor(path, (cause as NodeJS.ErrnoException | undefined)?.code),
    cause,
  });
}

/** Callers and the other sequencers have the token of a file that exists, so only a missing file is made. */
function stepsFor(path: string, cause: string | undefined): NextStep[] {
  if (cause === 'ENOENT')
    return [
      advice('if other sequencers have a token file, copy it. For a new cluster, create a token file'),
      shellLine(`(umask 077 && set -C && head -c 32 /dev/urandom | base64 > ${shellWord(path)})`),
    ];
  const remedy = cause === 'EACCES' ? `let user ${process.getuid?.()} read the file` : 'correct the file';
  return [program('ls', '-ld', resolve(path)), advice(remedy)];
}

/** Metrics and health tell of all lanes, so that scope has no pattern. */
function laneScopeOf(word: string): LaneScope | undefined {
  const [, name, pattern] = /^(submit|read|lanes):(.+)$/.exec(word) ?? [];
  if (pattern === undefined) return undefined;
  const scope = name as Scope;
  if (pattern === HELD_LANE && scope !== 'lanes') return { scope, pattern, fits: (lane) => lane === DEFAULT_LANE };
  try {
    return { scope, pattern, fits: lanePattern(pattern) };
  } catch {
    return undefined;
  }
}

function isScope(word: string): word is Scope {
  return (SCOPES as readonly string[]).includes(word);
}
