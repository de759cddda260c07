// Makes schemas/openapi.json from the route table and the declared bodies. Only the build runs it.
import { jsonSchema, type Schema } from '../schema/json-schema.js';
import { BODIES } from './bodies.js';
import { text, type Parameter } from './parameters.js';
import { LANE_PREFIX, named, NDJSON, pathsOf, ROUTES, type Content, type Route, type RouteResponse } from './routes.js';

const ERRORS: Record<number, string> = {
  400: 'The request is malformed.',
  401: 'TOKEN_NEEDED.',
  403: 'The token does not allow this route or lane, or the caller is refused for another reason.',
  404: 'There is no such lane, block or snapshot here. BLOCK_TRIMMED: the block was removed.',
  408: 'REQUEST_TIMEOUT: the rest of the request did not arrive in time.',
  409: 'KEY_CONFLICT, CURSOR_LOST, NO_SNAPSHOTS or STATE_DIVERGED.',
  413: 'The item, the batch or the body is too large.',
  415: 'ENCODED_BODY: compressed bodies are not supported.',
  421: 'WRONG_CLUSTER: the request is for another cluster or lane.',
  422: 'The child process rejected the item or the query, or failed while processing it.',
  501: 'NO_STATE_MACHINE: this sequencer has no child process that answers queries.',
  503:
    'Wait for the time in Retry-After, then retry at any sequencer. The request had no effect, ' +
    'except that a line of a batch with OUTCOME_UNKNOWN may have been sequenced. With LANE_MOVED, this process ' +
    "is about to exit, and `url` has the address of the lane's new leader.",
  504:
    'OUTCOME_UNKNOWN: the items may have been sequenced. Send them again with the same keys. An item ' +
    'without a key, or whose error has `dedupWindowMs`, could be sequenced twice.',
};
const ERROR_HEADERS: Record<number, RouteResponse['headers']> = {
  503: { 'Retry-After': { type: 'integer', minimum: 0, description: 'Seconds.' } },
};

const NEEDS: Record<Route['needs'], string> = {
  submit: 'A token needs the scope submit.',
  read: 'A token needs the scope read.',
  metrics: 'A token needs the scope metrics.',
  lanes: 'A token needs the explicit scope lanes:PATTERN. A server without tokens refuses the request.',
  token: 'A token needs no particular scope.',
  nothing: 'No token is required.',
};

const LANE: Parameter = { ...text('The default lane is _default.'), in: 'path' };

export function openApiText(): string {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of Object.values(ROUTES))
    for (const path of pathsOf(route)) {
      const operations = (paths[path.replace(/:(\w+)/g, '{$1}')] ??= {});
      operations[route.method.toLowerCase()] = operationOf(route, path.startsWith(`${LANE_PREFIX}/`));
    }
  const document = {
    openapi: '3.1.0',
    info: {
      title: 'seq',
      version: '1',
      description:
        'The HTTP interface of a sequencer. Later releases add routes and fields, and remove none. The schema of ' +
        `${NDJSON} describes one line. /lanes/{lane}/v1/… is the same as /v1/lanes/{lane}/….`,
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/' }],
    // Only a sequencer with --http-token-file asks for a token.
    security: [{ bearer: [] }, {}],
    paths,
    components: { securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } }, schemas: bodySchemas() },
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function bodySchemas(): object {
  const schemas = JSON.parse(JSON.stringify(mapValues(BODIES, jsonSchema)), forGenerators) as Record<string, Schema>;
  // The server rejects an unknown field of an item.
  return { ...schemas, NewItem: { ...schemas['NewItem'], additionalProperties: false } };
}

/**
 * Keeps the types of generated clients as they were released. `additionalProperties: true`, which is the default
 * anyway, would give each object an index signature, and `anyOf` would give a nullable object another type name.
 */
function forGenerators(key: string, value: unknown): unknown {
  if (key === 'additionalProperties' && value === true) return undefined;
  const { anyOf: [object, other, ...more] = [], ...annotations } = (value ?? {}) as Schema;
  const isNullable = object?.type === 'object' && other?.type === 'null' && more.length === 0;
  return isNullable ? { ...object, type: ['object', 'null'], ...annotations } : value;
}

function operationOf(route: Route, namesLane: boolean): object {
  const parameters = Object.entries(namesLane ? { lane: LANE, ...route.parameters } : (route.parameters ?? {}));
  return {
    operationId: namesLane ? `${route.id}InLane` : route.id,
    summary: route.summary,
    description: NEEDS[route.needs],
    security: route.needs === 'nothing' ? [] : undefined,
    parameters: parameters.map(([name, row]) => parameterOf(name, row)),
    requestBody: route.body && { required: true, content: contentOf(route.body) },
    responses: mapValues(responsesOf(route), ({ description, content, headers }) => ({
      description,
      headers: headers && mapValues(headers, (schema) => ({ schema })),
      content: content && contentOf(content),
    })),
  };
}

function responsesOf({ needs, ofLane, errors = [], responses, body }: Route): Record<string, RouteResponse> {
  const content: Content = { 'application/json': named('Error') };
  // A batch of which no item is committed has an error in each line.
  if (body?.[NDJSON]) content[NDJSON] = named('Error');
  const statuses = [...errors];
  if (needs !== 'nothing') statuses.push(401, 403);
  if (ofLane) statuses.push(400, 404, 503);
  const all: Record<string, RouteResponse> = { ...responses, default: { description: 'Another error.', content } };
  for (const status of statuses)
    all[status] = { description: ERRORS[status]!, content, headers: ERROR_HEADERS[status] };
  return all;
}

function parameterOf(name: string, { in: place, isRequired, description, schema }: Parameter): object {
  return { name, in: place ?? 'query', required: place === 'path' || isRequired === true, description, schema };
}

function contentOf(content: Content): object {
  return mapValues(content, (schema) => ({ schema }));
}

function mapValues<T>(values: Record<string, T>, change: (value: T) => object): object {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(value)]));
}
