// A `fetch` that holds every answer of a sequencer against the OpenAPI document: its status, its type, and its JSON, of
// which no field may be undescribed. The lines of a feed are checked as they are read.
import { readFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { laneUrl } from '../../src/adapters/http-server/lanes.js';

interface Operation {
  responses: Record<string, { content?: Record<string, { schema: object }> }>;
}

const closed = (_name: string, value: { type?: unknown; properties?: unknown }) =>
  value?.type !== undefined && value.properties !== undefined ? { ...value, additionalProperties: false } : value;
const document = readFileSync(new URL('../../schemas/openapi.json', import.meta.url), 'utf8');
const { paths, components } = JSON.parse(document.replaceAll('"#/components', '"api#/components'), closed) as {
  paths: Record<string, Record<string, Operation>>;
  components: object;
};
const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema({ components }, 'api');
const named = (name: string) => ({ $ref: `api#/components/schemas/${name}` });
const ERROR = named('Error');
const EVENT_DATA = { anyOf: [named('Item'), ERROR] };

function operationAt(method: string, path: string): Operation | undefined {
  const fits = (template: string) => new RegExp(`^${template.replace(/\{\w+\}/g, '[^/]+')}$`).test(path);
  return paths[Object.keys(paths).find(fits) ?? '']?.[method.toLowerCase()];
}

function pathOf(response: Response): string {
  return laneUrl(new URL(response.url).pathname.replace(/%[67][0-9a-f]/gi, decodeURIComponent));
}

/** The violations in a complete body. Unlike `fetch`, it accepts an error with any status. */
export function bodyProblems(method: string, response: Response, body: string): string[] {
  const type = response.headers.get('content-type')?.split(';')[0] ?? '';
  const path = pathOf(response);
  // OPTIONS is answered as GET is.
  const responses = operationAt(method === 'OPTIONS' ? 'GET' : method, path)?.responses;
  const schema = responses?.[response.status]?.content?.[type]?.schema ?? (response.ok ? undefined : ERROR);
  if (schema === undefined || !type.endsWith('json')) return [];
  const isDeclared = (value: unknown) => ajv.validate(schema, value) || (!response.ok && ajv.validate(ERROR, value));
  return (type === 'application/json' ? [body] : body.split('\n'))
    .filter((json) => json !== '' && !isDeclared(JSON.parse(json)))
    .map((json) => `${method} ${path} → ${response.status} is not as declared: ${json.slice(0, 1000)}`);
}

export async function fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const response = await globalThis.fetch(input, init);
  const { status, headers } = response;
  const method = init?.method ?? (input instanceof Request ? input.method : 'GET');
  if (!headers.has('seq-id') || method === 'HEAD') return response;
  const path = pathOf(response);
  const type = headers.get('content-type')?.split(';')[0] ?? '';
  const what = `${method} ${path} → ${status} ${type}`;
  const responses = operationAt(method, path)?.responses;
  // Only a fault of the sequencer, or of HTTP itself, is left to the default.
  const described = responses?.[status] ?? ([403, 431, 500].includes(status) ? responses?.['default'] : undefined);
  if (described && response.body === null) return response;
  const schema = responses === undefined && status >= 400 ? ERROR : described?.content?.[type]?.schema;
  if (schema === undefined) throw new Error(`${what}: the OpenAPI document does not have this answer`);
  const check = (json: string, against = schema): void => {
    if (!ajv.validate(against, JSON.parse(json)))
      throw new Error(`${what}: ${JSON.stringify(ajv.errors)} in ${json.slice(0, 500)}`);
  };
  if (type === 'application/json') check(await response.clone().text());
  if (type !== 'application/x-ndjson' && type !== 'text/event-stream') return response;
  const decoder = new TextDecoder();
  let rest = '';
  const checking = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      const lines = decoder.decode(chunk, { stream: true }).split('\n');
      lines[0] = rest + lines[0]!;
      rest = lines.pop()!;
      for (const line of lines)
        if (line.startsWith('data: ')) check(line.slice('data: '.length), EVENT_DATA);
        else if (line !== '' && type === 'application/x-ndjson') check(line);
      controller.enqueue(chunk);
    },
  });
  return new Response(response.body!.pipeThrough(checking), response);
}
