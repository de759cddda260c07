// The state as `produce` sees it. A proposed block may never commit, so a change that `produce` made would exist on the
// leader alone. Plain objects, arrays, Maps and Sets are wrapped as they are read, so the cost does not depend on the
// size of the state. A proxy would break other objects, such as a Buffer or an instance with private fields. Those are
// handed out as they are, and hashed before and after.
import { hashCanonical } from './canonical.js';
import { describePath } from './json-gaps.js';
import { HASHED_PER_BLOCK } from './state.js';

export const CHANGED_STATE =
  'the block may never commit, so only "applyBlock" may change the state; try changes on request.draft()';

type Collection = Map<unknown, unknown> | Set<unknown>;

/** Where a part was first read. */
interface Place {
  parent: Place | undefined;
  key: unknown;
}

const MUTATORS = new Set<unknown>(['set', 'add', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed']);
/** A view gives its original for this key. */
const ORIGINAL = Symbol('original');

/** Guards the state of one lane. */
export class StateGuard {
  /** Large parts are hashed for only some blocks, as the state is for its digest. */
  private callsToSkip = 0;

  /** Calls `read` with a read-only view. Throws if it has changed the state, or has tried to. */
  async lend<Value>(state: object, read: (view: object) => Value): Promise<Awaited<Value>> {
    const views = new Views(this.callsToSkip === 0);
    try {
      return await read(views.of(state, undefined, '') as object);
    } finally {
      this.callsToSkip = Math.max(this.callsToSkip - 1, Math.floor(views.hashedLength / HASHED_PER_BLOCK));
      views.check();
    }
  }
}

class Views {
  hashedLength = 0;
  private readonly views = new Map<object, object>();
  private readonly watched: { part: object; place: Place; digest: string | undefined }[] = [];
  /** Kept, because a `catch` around a transaction would turn this error into the refusal of a valid item. */
  private violation: TypeError | undefined;

  constructor(private readonly hashesParts: boolean) {}

  of(value: unknown, parent: Place | undefined, key: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    return this.views.get(value) ?? this.add(value, { parent, key });
  }

  check(): void {
    if (this.violation) throw this.violation;
    for (const { part, place, digest } of this.watched)
      if (this.digestOf(part) !== digest)
        throw new TypeError(`"produce" has changed ${nameOf(place)}: ${CHANGED_STATE}`);
  }

  reject(place: Place): never {
    throw (this.violation ??= new TypeError(`"produce" tried to change ${nameOf(place)}: ${CHANGED_STATE}`));
  }

  private add(part: object, place: Place): object {
    const prototype: unknown = Object.getPrototypeOf(part);
    let view = part;
    if (prototype === Object.prototype || prototype === null || prototype === Array.prototype)
      view = new Proxy(targetFor(part), new ObjectView(this, part, place));
    else if (prototype === Map.prototype || prototype === Set.prototype)
      view = new Proxy(part, new CollectionView(this, part, place));
    else if (this.hashesParts) this.watched.push({ part, place, digest: this.digestOf(part) });
    this.views.set(part, view);
    return view;
  }

  /** Undefined for a part that cannot be hashed, such as a connection. */
  private digestOf(part: object): string | undefined {
    try {
      const { digest, length } = hashCanonical(part);
      this.hashedLength += length / 2;
      return digest;
    } catch {
      return undefined;
    }
  }
}

class ObjectView implements ProxyHandler<object> {
  constructor(
    protected readonly views: Views,
    protected readonly part: object,
    protected readonly place: Place,
  ) {}

  get(_: object, key: string | symbol): unknown {
    if (key === ORIGINAL) return this.part;
    return this.views.of((this.part as Record<string | symbol, unknown>)[key], this.place, key);
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    const property = Reflect.getOwnPropertyDescriptor(target, key);
    if (property && 'value' in property) property.value = this.views.of(property.value, this.place, key);
    return property;
  }

  /** An object that inherits from a view, as an overlay of balances does, takes the value itself. */
  set(_: object, key: string | symbol, value: unknown, receiver: object): boolean {
    return Reflect.defineProperty(receiver, key, { value, writable: true, enumerable: true, configurable: true });
  }

  defineProperty(_: object, key: string | symbol): never {
    return this.views.reject({ parent: this.place, key });
  }

  deleteProperty(_: object, key: string | symbol): never {
    return this.views.reject({ parent: this.place, key });
  }

  setPrototypeOf(): never {
    return this.views.reject(this.place);
  }

  preventExtensions(): never {
    return this.views.reject(this.place);
  }
}

/** The methods of a Map or a Set work only on the original. */
class CollectionView extends ObjectView {
  private readonly lookUp = (key: unknown): unknown =>
    this.views.of((this.part as Map<unknown, unknown>).get(originalOf(key)), this.place, key);

  override get(target: object, name: string | symbol): unknown {
    const member = super.get(target, name);
    if (typeof member !== 'function' || name === 'constructor') return member;
    if (name === 'get') return this.lookUp;
    if (MUTATORS.has(name)) return () => this.views.reject(this.place);
    const collection = this.part as Collection;
    if (name === 'keys') return () => this.entries().map(([key]) => key);
    if (name === 'values' || (name === Symbol.iterator && collection instanceof Set))
      return () => this.entries().map(([, value]) => value);
    if (name === 'entries' || name === Symbol.iterator) return () => this.entries();
    if (name === 'forEach')
      return (visit: (...args: unknown[]) => void, self: unknown) => {
        for (const [key, value] of this.entries())
          visit.call(self, value, key, this.views.of(collection, undefined, ''));
      };
    return (...args: unknown[]): unknown => member.apply(collection, args.map(originalOf));
  }

  private entries(): IteratorObject<unknown[]> {
    const { views, place } = this;
    const entries: IteratorObject<[unknown, unknown]> = (this.part as Collection).entries();
    return entries.map(([key, value]) => [views.of(key, place, key), views.of(value, place, key)]);
  }
}

/** A proxy must return the very values of a frozen target, and not views of them. So it gets a copy as its target. */
function targetFor(part: object): object {
  if (Object.isExtensible(part)) return part;
  if (Array.isArray(part)) return [...(part as unknown[])];
  return Object.setPrototypeOf({ ...part }, Object.getPrototypeOf(part) as object | null) as object;
}

function originalOf(value: unknown): unknown {
  return typeof value === 'object' && value !== null ? (Reflect.get(value, ORIGINAL) ?? value) : value;
}

function nameOf(place: Place): string {
  const path: string[] = [];
  for (let step = place; step.parent !== undefined; step = step.parent)
    path.unshift(typeof step.key === 'object' ? '…' : String(step.key as string));
  return describePath('state', path);
}
