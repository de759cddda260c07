// Writes a changed configuration into the text that people have edited, so that their comments, order and quoting stay.
// Loaded only when the file is changed.
import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, isSeq, parseDocument, visit, type Document, type YAMLMap, type YAMLSeq } from 'yaml';

/** `text` is valid YAML, and may be empty. */
export function withContent(text: string, content: object): string {
  const wanted: unknown = JSON.parse(JSON.stringify(content));
  const indent = /^( +)[^\s#-]/m.exec(text)?.[1]?.length ?? 2;
  const write = (document: Document): string => {
    document.contents = updated(document, document.contents, wanted) as Document['contents'];
    return document.toString({ lineWidth: 0, indent });
  };
  try {
    const edited = write(parseDocument(text));
    if (isDeepStrictEqual(parseDocument(edited).toJS(), wanted)) return edited;
  } catch {
    // An alias has lost its anchor.
  }
  // The change touched a value that aliases share. The other users of that value keep it as a copy.
  return write(withoutAliases(parseDocument(text)));
}

function updated(document: Document, node: unknown, value: unknown): unknown {
  if (isDeepStrictEqual(valueOf(document, node), value)) return node;
  if (isMap(node) && isRecord(value)) return updateMap(document, node, value);
  if (isSeq(node) && Array.isArray(value)) return updateList(document, node, value);
  if (isScalar(node) && typeof value !== 'object') return Object.assign(node, { value });
  return document.createNode(value);
}

function updateMap(document: Document, map: YAMLMap, value: Record<string, unknown>): YAMLMap {
  const nameOf = (key: unknown): string => String(isScalar(key) ? key.value : key);
  const before = map.items;
  // `contexts: {}` would otherwise put a whole context on one line.
  if (before.length === 0) map.flow = false;
  map.items = before.filter(({ key }) => Object.hasOwn(value, nameOf(key)));
  for (const pair of map.items) pair.value = updated(document, pair.value, value[nameOf(pair.key)]);
  for (const [name, added] of Object.entries(value))
    if (!before.some(({ key }) => nameOf(key) === name)) map.items.push(document.createPair(name, added));
  // The comment at the top of a file is attached to its first key, but is not about that key.
  const first = before[0]?.key;
  if (map === document.contents && isScalar(first) && first.commentBefore && map.items[0]?.key !== first)
    document.commentBefore = [document.commentBefore, first.commentBefore].filter(Boolean).join('\n');
  return map;
}

/** An entry keeps its comment if it is unchanged, or is a node with the same id. */
function updateList(document: Document, list: YAMLSeq, values: readonly unknown[]): YAMLSeq {
  const identity = (value: unknown): unknown => (isRecord(value) ? (value['id'] ?? value['url']) : value);
  const unused = [...list.items];
  list.items = values.map((value) => {
    const at = unused.findIndex((item) => identity(valueOf(document, item)) === identity(value));
    return updated(document, at < 0 ? undefined : unused.splice(at, 1)[0], value);
  });
  return list;
}

function withoutAliases(document: Document): Document {
  visit(document, {
    Alias: (_key, alias) =>
      Object.assign(document.createNode(valueOf(document, alias)), { comment: alias.comment ?? null }),
  });
  return document;
}

function valueOf(document: Document, node: unknown): unknown {
  return isNode(node) ? node.toJS(document) : node;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
