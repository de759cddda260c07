// Decides whether a request's bearer token allows its route and its lane. The answer depends on the token and on the
// name of the lane alone, so a token learns nothing of other lanes, not even whether they exist.
import { hash } from 'node:crypto';
import { HttpError } from '../../../core/routing/envelope.js';
import { laneInPath, type ReadableLanes } from '../lanes.js';
import { hasFullAccess, type HttpToken, type Scope } from './tokens.js';
import type { ApiRequest } from '../api-request.js';

const MAX_REMOVED_NAMES = 1024;

export class TokenAccess {
  #indexed: readonly HttpToken[] | undefined;
  /** By digest, so that the time of a look-up reveals neither the content nor the length of a token. */
  #byDigest = new Map<string, HttpToken[]>();
  /** By digest, so that a caller whose token was removed by mistake is still reported by name. */
  #removedNames = new Map<string, string>();

  /** `tokens`: those that are taken now. Undefined: this server asks for none. */
  constructor(
    private readonly tokens: (() => readonly HttpToken[]) | undefined,
    /** The lane that paths without a lane answer for. */
    private readonly onlyLane: () => string | undefined,
  ) {}

  /** Throws 401 or 403. A request that lasts is checked again, because the token file may change meanwhile. */
  readonly authorize = (request: ApiRequest): void => {
    if (this.tokens === undefined) return;
    const { route } = request;
    if (route?.needs === 'nothing') return;
    const lines = this.#linesOf(request, this.tokens());
    if (route === undefined) return;
    if (route.needs === 'lanes') return void this.lanesLineOf(request);
    const scope = route.needs === 'token' ? undefined : route.needs;
    // Undefined: the route tells nothing of a lane, or only of those that `readable` allows.
    const lane = route.ofLane ? (laneInPath(request) ?? this.onlyLane()) : undefined;
    if (lines.some((line) => allows(line, scope, lane))) return;
    const granted = lines.flatMap(({ scopes, laneScopes = [] }) => [
      ...scopes,
      ...laneScopes.map((one) => `${one.scope}:${one.pattern}`),
    ]);
    const lacksLane = lines.some((line) => allows(line, scope, undefined));
    const needed = lacksLane ? `${scope ?? 'a scope'} for this lane` : scope;
    throw new HttpError({
      status: 403,
      code: 'TOKEN_SCOPE',
      message: `this token does not allow ${request.method} ${request.url.split('?', 1)[0]!.slice(0, 100)}`,
      why: `the token has the scopes ${granted.join(', ').slice(0, 300)}, but this request needs ${needed}`,
      next: ['send another token', `or add ${needed} to the token's line in the file of --http-token-file`],
      retryable: false,
    });
  };

  /** The line of the token file that lets the request add or remove its lane. Throws 401 or 403. */
  lanesLineOf(request: ApiRequest): number | undefined {
    const lines = this.tokens ? this.#linesOf(request, this.tokens()) : [];
    const granting = lines.find((line) => allows(line, 'lanes', laneInPath(request) ?? ''));
    if (granting) return granting.line;
    const cause = this.tokens ? 'this token has none that matches the lane' : 'this server runs without tokens';
    throw new HttpError({
      status: 403,
      code: 'TOKEN_SCOPE',
      message: 'this request may not add or remove the lane',
      why: `that needs a token with the explicit scope lanes:PATTERN, and ${cause}`,
      next: ['add a line with a new token and lanes:PATTERN to the file of --http-token-file, and send that token'],
      retryable: false,
    });
  }

  readonly readable: ReadableLanes = (request) => {
    if (this.tokens === undefined) return undefined;
    const lines = this.#linesOf(request, this.tokens());
    if (lines.some(({ scopes }) => scopes.includes('read'))) return undefined;
    return (lane) => lines.some((line) => allows(line, 'read', lane));
  };

  /** Whether the request's token may read the request's own lane. False for a token that has just been revoked. */
  readonly mayReadOwnLane = (request: ApiRequest): boolean => {
    const lane = laneInPath(request) ?? this.onlyLane() ?? '';
    try {
      return this.readable(request)?.(lane) ?? true;
    } catch (error) {
      if (error instanceof HttpError) return false;
      throw error;
    }
  };

  /** A text that changes whenever the result of `readable` does. */
  readScopesOf(request: ApiRequest): string {
    const lines = this.tokens && this.#linesOf(request, this.tokens());
    if (lines === undefined || lines.some(({ scopes }) => scopes.includes('read'))) return '*';
    const granted = lines.flatMap(({ laneScopes = [] }) => laneScopes.filter(({ scope }) => scope === 'read'));
    return granted.map(({ pattern }) => pattern).join();
  }

  #index(tokens: readonly HttpToken[]): void {
    const previous = this.#byDigest;
    this.#indexed = tokens;
    this.#byDigest = new Map();
    for (const line of tokens) {
      const digest = digestOf(line.token);
      this.#byDigest.getOrInsert(digest, []).push(line);
    }
    for (const [digest, lines] of previous) {
      const name = nameOf(lines);
      if (name !== undefined && !this.#byDigest.has(digest)) this.#removedNames.set(digest, name);
    }
    this.#removedNames = new Map([...this.#removedNames].slice(-MAX_REMOVED_NAMES));
  }

  /** The lines of the token file that have the request's token. Throws 401 when there is none. */
  #linesOf(request: ApiRequest, tokens: readonly HttpToken[]): HttpToken[] {
    if (tokens !== this.#indexed) this.#index(tokens);
    const digest = request.bearer?.digest ?? bearerDigestOf(request);
    const lines = this.#byDigest.get(digest);
    request.bearer = {
      name: lines ? nameOf(lines) : this.#removedNames.get(digest),
      hasFullAccess: lines?.some(hasFullAccess) ?? false,
      digest,
    };
    if (lines) return lines;
    throw new HttpError({
      status: 401,
      code: 'TOKEN_NEEDED',
      message: digest === '' ? 'a bearer token is needed' : 'the bearer token is wrong',
      why: 'this server listens with --http-token-file',
      next: ['send Authorization: Bearer TOKEN'],
      retryable: false,
    });
  }
}

/** An undefined scope is any scope, and an undefined lane is any lane. */
function allows({ scopes, laneScopes = [] }: HttpToken, scope: Scope | undefined, lane: string | undefined): boolean {
  const isWanted = (one: Scope): boolean => scope === undefined || one === scope;
  return (
    scopes.some(isWanted) || laneScopes.some((one) => isWanted(one.scope) && (lane === undefined || one.fits(lane)))
  );
}

function nameOf(lines: readonly HttpToken[]): string | undefined {
  return lines.find(({ name }) => name !== undefined)?.name;
}

/** '' for a request without a token. */
function bearerDigestOf({ headers }: ApiRequest): string {
  const given = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
  return given === undefined ? '' : digestOf(given);
}

function digestOf(token: string): string {
  return hash('sha256', token, 'base64');
}
