// How a presence record is written into a hash, and read from it (docs/PROTOCOL.md section 2). A script pays for each
// field that it reads, and a fleet reads thousands of records. So the record of a lane in a fleet has only the fields
// that the scripts need, and all the rest as JSON in the field `packed`.
import { BY_PROCESS } from '../../../core/format/heartbeat/process-lane.js';
import type { Presence } from '../../../core/protocol/types.js';
import { eachPair, list, pttl, text, UnreadableReply } from '../replies.js';

/** Every record has these, in this order. All other fields are `extra`. */
const OWN_FIELDS = ['role', 'height', 'version', 'url', 'pid', 'config_digest'];
const ROLES: ReadonlySet<string> = new Set(['follower', 'promoting', 'leader', 'stopping']);
const NUMBER = /^\d{1,15}$/;

/** The values of OWN_FIELDS, and the other fields. */
interface Fields {
  own: (string | undefined)[];
  extra: Record<string, string>;
}

/** Names and values, as HSET takes them. */
export function presencePairs(presence: Omit<Presence, 'pttlMs'>): string[] {
  const { id, role, height, version, url, pid, configDigest, extra } = presence;
  const own = [role, String(height), version, url, String(pid), configDigest];
  if (id.endsWith(BY_PROCESS))
    return ['role', role, 'instance', extra['instance'] ?? '', 'packed', JSON.stringify([own, extra])];
  return [
    ...OWN_FIELDS.flatMap((name, at) => [name, own[at]!]),
    ...Object.entries(extra).flatMap((pair) => (OWN_FIELDS.includes(pair[0]) ? [] : pair)),
  ];
}

/** Null, or an error, for a record that cannot be read: somebody else may have written that key. */
export function parsePresence(raw: unknown): Presence | null {
  const parts = list(raw);
  const said = saidIn(list(parts[2]));
  if (said === null) return null;
  const { role, height, version, url, pid, configDigest, extra } = said;
  return { id: text(parts[0]), role, height, version, url, pid, configDigest, pttlMs: pttl(parts[1]), extra };
}

type Said = Omit<Presence, 'id' | 'pttlMs'> | null;
type Read = Map<string, { pairs: unknown[]; said: Said }>;

/** The nodes of a lane show the same packed records, one after the other. Nobody changes the fields that are read. */
let lately: Read = new Map();
let earlier: Read = new Map();
const MOST_LATELY = 256;

function saidIn(pairs: unknown[]): Said {
  let at = 0;
  while (at < pairs.length && text(pairs[at]) !== 'packed') at += 2;
  if (at >= pairs.length) return checked({ own: [], extra: {} }, pairs);
  const json = text(pairs[at + 1]);
  const known = lately.get(json) ?? earlier.get(json);
  if (known && haveSameFields(known.pairs, pairs)) return known.said;
  const said = checked(unpacked(json), pairs);
  if (lately.size >= MOST_LATELY) {
    earlier = lately;
    lately = new Map();
  }
  lately.set(json, { pairs, said });
  return said;
}

/** A field of the hash goes before a packed one: `inspect` adds those of the process. */
function checked({ own, extra }: Fields, pairs: unknown[]): Said {
  eachPair(pairs, (name, value) => {
    const at = OWN_FIELDS.indexOf(name);
    if (at >= 0) own[at] = text(value);
    else if (name !== 'packed') extra[name] = text(value);
  });
  const [role = '', height = '', version = '', url = '', pid = '', configDigest = ''] = own;
  if (!ROLES.has(role) || !NUMBER.test(height)) return null;
  return {
    role: role as Presence['role'],
    height: Number(height),
    version,
    url,
    pid: NUMBER.test(pid) ? Number(pid) : 0,
    configDigest,
    extra,
  };
}

/** Each server has its own order of fields. */
function haveSameFields(one: unknown[], other: unknown[]): boolean {
  for (let i = 0; i < one.length; i += 2) if (other[other.indexOf(one[i]) + 1] !== one[i + 1]) return false;
  return one.length === other.length;
}

function unpacked(json: string): Fields {
  const [own, extra] = list(JSON.parse(json));
  if (typeof extra !== 'object' || extra === null) throw new UnreadableReply('a packed heartbeat record has no fields');
  if (!list(own).every(isText) || !Object.values(extra).every(isText))
    throw new UnreadableReply('a field of a packed heartbeat record is not a string');
  return { own, extra } as Fields;
}

function isText(value: unknown): boolean {
  return typeof value === 'string';
}
