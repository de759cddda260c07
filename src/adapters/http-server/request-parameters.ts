// Reads a request's parameters by their rows in the route table. A value is parsed when the handler asks for it,
// because released routes ignore an invalid value that they do not need, and report a missing lane before a malformed
// query.
import { InvalidValue, type Parameter } from '../../core/format/http/parameters.js';
import {
  formatQuery,
  ROUTES,
  type ParameterName,
  type ParameterValue,
  type Route,
  type RouteId,
  type RouteQuery,
} from '../../core/format/http/routes.js';
import { malformed } from '../../core/routing/envelope.js';
import type { ApiRequest } from './api-request.js';

type Texts = Partial<Record<string, string | string[]>>;

/** The methods take the route from `this`, so that a function for several routes accepts the parameters of each. */
export class RequestParameters<Id extends RouteId = RouteId> {
  readonly #route: Route;
  readonly #query: Texts;

  constructor(
    readonly request: ApiRequest,
    readonly id: Id,
  ) {
    this.#route = ROUTES[id];
    this.#query = request.query as Texts;
  }

  /** Whether the caller has sent the parameter, whatever its value. */
  has<Of extends RouteId>(this: RequestParameters<Of>, name: ParameterName<Of>): boolean {
    return this.#textOf(name) !== undefined;
  }

  /** Whether a follower has forwarded the parameter. */
  isForwarded<Of extends RouteId>(this: RequestParameters<Of>, name: ParameterName<Of>): boolean {
    const header = this.#route.parameters?.[name]?.forwardedAs;
    return header !== undefined && header in this.request.headers;
  }

  /** Throws 400 for an invalid value, and for a required parameter that is absent. */
  get<Of extends RouteId, Name extends ParameterName<Of>>(
    this: RequestParameters<Of>,
    name: Name,
  ): ParameterValue<Of, Name> {
    return this.#get(name) as ParameterValue<Of, Name>;
  }

  /** As `get`, but undefined for an invalid value. For a relay, which leaves the error to its target. */
  tryGet<Of extends RouteId, Name extends ParameterName<Of>>(
    this: RequestParameters<Of>,
    name: Name,
  ): ParameterValue<Of, Name> | undefined {
    return this.#tryGet(name) as ParameterValue<Of, Name> | undefined;
  }

  /** Throws 400 if the query has a name that the route does not declare. `risk`: what ignoring it could cause. */
  rejectUnknown(risk: string): void {
    const known = this.#rows().flatMap(([name, row]) => (row.in === undefined ? name : []));
    const unknown = Object.keys(this.#query).find((name) => !known.includes(name));
    if (unknown === undefined) return;
    throw malformed(`${JSON.stringify(unknown.slice(0, 40))} is not a known parameter`, risk, [
      `correct or remove the parameter; this route accepts ${known.join(', ')}`,
    ]);
  }

  /**
   * The route's path and the query, for another sequencer. Unknown parameters are kept, because that sequencer
   * may run a later release. Nothing of the caller's path is kept but parsed values.
   */
  toTarget(): string {
    const { url } = this.request;
    let query = url.includes('?') ? url.slice(url.indexOf('?')) : '';
    for (const [name, row] of this.#rows()) {
      const value = row.format && this.#tryGet(name);
      if (value === undefined) continue;
      const rewritten = new URLSearchParams(query);
      rewritten.set(name, row.format!(value));
      query = `?${rewritten.toString()}`;
    }
    const valueOf = (_: string, name: string): string => encodeURIComponent(String(this.#get(name)));
    return this.#route.path.replace(/:(\w+)/g, valueOf) + query;
  }

  /** The route's path and the query with which a feed continues at another sequencer. */
  toResumedTarget<Of extends RouteId>(this: RequestParameters<Of>, position: RouteQuery<Of>): string {
    const query: Record<string, string | number | boolean | undefined> = { ...position };
    for (const [name, row] of this.#rows()) {
      const given = this.#query[name];
      if (!row.isFeedStart && row.in === undefined && typeof given === 'string') query[name] ??= given;
    }
    return this.#route.path + formatQuery(query);
  }

  /** Adds the parameters that are headers, for a relay. */
  copyHeadersTo(headers: Record<string, string>): void {
    for (const name of ROWS[this.id].headers) {
      const given = this.request.headers[name];
      if (typeof given === 'string') headers[name] = given;
    }
  }

  /** Also adds the parameters that a follower forwards to the leader as headers. */
  copyForwardedTo(headers: Record<string, string>): void {
    this.copyHeadersTo(headers);
    for (const [name, header] of ROWS[this.id].forwarded) {
      const value = this.#tryGet(name);
      if (value !== undefined) headers[header] = String(value);
    }
  }

  #rows(): readonly [string, Parameter][] {
    return ROWS[this.id].all;
  }

  #get(name: string): unknown {
    const value = this.#parse(name);
    const row = this.#route.parameters?.[name];
    if (value === undefined && row?.isRequired)
      throw malformed(`the parameter "${name}" is missing`, 'this route requires it', row.next && [...row.next]);
    if (!(value instanceof InvalidValue)) return value;
    if (row?.isLenient) return undefined;
    const [problem, why] = Array.isArray(this.#textOf(name))
      ? ['is given more than once', 'it takes one value']
      : ['is invalid', value.why];
    const subject = row?.in === 'header' ? `the header ${name}` : `the parameter "${name}"`;
    throw malformed(`${subject} ${problem}`, why, row?.next && [...row.next]);
  }

  #tryGet(name: string): unknown {
    const value = this.#parse(name);
    return value instanceof InvalidValue ? undefined : value;
  }

  #parse(name: string): unknown {
    const given = this.#textOf(name);
    if (given === undefined) return undefined;
    const row = this.#route.parameters![name]!;
    if (row.overriddenBy?.some((other) => this.#query[other] !== undefined)) return undefined;
    return row.parse(typeof given === 'string' ? given : '');
  }

  #textOf(name: string): Texts[string] {
    const row = this.#route.parameters?.[name];
    if (row === undefined) return undefined;
    const { headers, params } = this.request;
    if (row.in === 'path') return (params as Texts)[name];
    // An empty header counts as absent.
    if (row.in === 'header') return headers[name.toLowerCase()] || undefined;
    return this.#query[name] ?? (row.forwardedAs && headers[row.forwardedAs]);
  }
}

interface Rows {
  all: [name: string, row: Parameter][];
  /** In lower case. */
  headers: string[];
  forwarded: [name: string, header: string][];
}

function indexRows({ parameters = {} }: Route): Rows {
  const all = Object.entries(parameters);
  return {
    all,
    headers: all.flatMap(([name, row]) => (row.in === 'header' ? name.toLowerCase() : [])),
    forwarded: all.flatMap(([name, { forwardedAs }]): Rows['forwarded'] => (forwardedAs ? [[name, forwardedAs]] : [])),
  };
}

/** Computed once, because every submission needs them. */
const ROWS = Object.fromEntries(Object.values(ROUTES).map((route) => [route.id, indexRows(route)])) as Record<
  RouteId,
  Rows
>;
