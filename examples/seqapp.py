"""Runs a state machine as the child of `seq run --apply`. Copy this file beside your program. It needs Python 3.10.

    from seqapp import serve
    serve(version="1", initial=lambda lane: {}, apply=lambda state, item, block: ..., query=lambda state, question: ...)

docs/APPLICATIONS.md describes the arguments. They are those of `seqctl/app`, with `wake_at` for `wakeAt`.
"""
import base64, datetime, decimal, enum, hashlib, json, math, os, pathlib, re, sys, threading, traceback, uuid
from collections import defaultdict, deque, namedtuple

Item = namedtuple("Item", "key bytes text")
Block = namedtuple("Block", "height timestamp")

# The state itself. What `save` returns has another name, so that a build without `load` declines it.
STATE_FILE = "state.json"
# The order of keys that `save` and `load` lose, and the places that hold one object. Absent if there are none.
ORDER_FILE = "order.json"
# On average, a block pays for hashing at most this much of the state.
HASHED_PER_BLOCK = 32 * 1024
LOSSY = "the function load does not return the same state that the function save was given"
NEEDS_APPLY = "this child process applies items but does not produce blocks; run it with --apply, on a batch lane"
# JSON reads these two characters back as one.
SURROGATE_PAIR = re.compile("[\ud800-\udbff][\udc00-\udfff]")

_to_seq = os.fdopen(os.dup(1), "w")
_writing = threading.Lock()
_encode = json.JSONEncoder(allow_nan=False, separators=(",", ":")).encode


def _print_to_stderr():
    os.dup2(2, 1)
    sys.stdout.flush()
    sys.stdout = sys.stderr


# A line that the program prints before it calls `serve` would already end it.
if "SEQUENCER_PROTOCOL" in os.environ:
    _print_to_stderr()


def serve(*, initial, apply, version=None, query=None, save=None, load=None, digest=None, tick=None, wake_at=None):
    """Serves every lane that `seq` opens, and returns when stdin ends."""
    _print_to_stderr()
    if version is not None and (type(version) is not str or len(version.encode()) > 64):
        raise TypeError("serve() needs a string of up to 64 bytes as version")
    if save and not load:
        raise TypeError("serve() needs load beside save")
    if not save:
        _find_shared(initial(""), "state")  # Otherwise the first snapshot would tell, an hour after the deploy.
    lanes = {}

    def wish(state):
        """The field wakeAt. Null says that no timer is set: seq warns of a child that never says anything."""
        if not wake_at:
            return ""
        at = wake_at(state)
        return f',"wakeAt":{max(0, math.ceil(at)) if at is not None and math.isfinite(at) else "null"}'

    def digest_now(state):
        """Of a state of any size, so that seq can compare what is loaded with what was saved."""
        return digest(state) if digest else _Digests().now(state)

    def open_lane(lane, snapshot):
        lanes.pop(lane, None)
        state = _read_snapshot(snapshot, load) if snapshot else initial(lane)
        if state is None:
            return _say("opened", lane=lane, height=0, declined=True)
        lanes[lane] = (state, _Digests())
        hashed = digest_now(state) if snapshot else None
        _say("opened", wish(state), lane=lane, height=snapshot["height"] if snapshot else 0, state=hashed)

    def save_and_check(message, lane, state, hashed):
        gaps = _write_snapshot(message["path"], state, save)
        # A loss would otherwise show only at the next start. A state with its own digest may live elsewhere.
        # A load without save is only checked for seq replay, because its snapshots are intact whatever it does.
        if (save or (load and message.get("trial"))) and not digest and hashed:
            loaded = _read_snapshot({**message, "version": version}, load)
            if loaded is None and not save:
                return _say("snapshotted", lane=lane, state=hashed, declined=True)
            if digest_now(loaded) != hashed:
                raise ValueError(LOSSY)
            if order := _lost_order(state, loaded, "state", {}, set()):
                pathlib.Path(message["path"], ORDER_FILE).write_text(json.dumps({**order, **gaps}))
        _say("snapshotted", lane=lane, state=hashed)

    def handle(message, lane, state, digests):
        kind = message["type"]
        if kind == "committed" and "items" in message:
            block = Block(message["height"], message["timestamp"])
            if tick:
                tick(state, block)
            # Each is written at once: a result may be a part of the state, which the next item changes.
            results = ",".join(_json_of(apply(state, _item_of(item), block)) for item in message["items"])
            is_due = message.get("digest") or block.height % digests.every_blocks == 0
            hashed = digest(state) if digest else digests.now(state) if is_due else None
            _say("ack", f'{wish(state)},"results":[{results}]', lane=lane, state=hashed)
        elif kind == "query":
            _say("answer", f',"answer":{_answer(query, state, message["query"])}', lane=lane, id=message["id"])
        elif kind == "snapshot":
            hashed = digest_now(state)
            try:
                save_and_check(message, lane, state, hashed)
            except (Exception, SystemExit) as error:
                # The lane survives, unless the sequencer is too old for this reply, or save has changed the state.
                if message.get("mayFail") is not True or digest_now(state) != hashed:
                    raise
                traceback.print_exc()
                _say("snapshot-failed", lane=lane, reason=repr(error))
        elif kind == "digest":
            _say("digested", lane=lane, state=digests.now(state))
        elif kind == "close":
            del lanes[lane]
        elif kind in ("committed", "produce"):
            raise RuntimeError(NEEDS_APPLY)

    features = {"snapshot": True, "query": query, "empty-blocks": tick or wake_at, "digest": not digest}
    _say("hello", protocol=2, features=[name for name, has in features.items() if has], version=version)
    for message in map(json.loads, sys.stdin.buffer):
        lane = message["lane"]
        try:
            if message["type"] == "open":
                open_lane(lane, message.get("snapshot"))
            elif lane in lanes:
                handle(message, lane, *lanes[lane])
        except (Exception, SystemExit) as error:
            # The state may be half changed, so this lane is given up. The other lanes go on, also after a sys.exit.
            traceback.print_exc()
            lanes.pop(lane, None)
            _say("failed", lane=lane, reason=repr(error))


def set_unavailable(reason, lane=None):
    """Keeps this sequencer from leading the lane, or any lane, until `set_available`. Any thread may call it."""
    _report_availability("unavailable", lane=lane, reason=str(reason))


def set_available(lane=None):
    _report_availability("available", lane=lane)


def _report_availability(kind, **fields):
    if "availability" in os.environ.get("SEQUENCER_FEATURES", "").split(","):
        _say(kind, **fields)


def _say(kind, last="", **fields):
    """The large field comes last, so that `seq` can use the start of a line that is too long."""
    head = _encode({"type": kind, **{name: value for name, value in fields.items() if value is not None}})
    with _writing:
        print(head[:-1] + last + "}", file=_to_seq, flush=True)


def _item_of(item):
    data = base64.b64decode(item["data"])
    return Item(item.get("key"), data, data.decode(errors="replace"))


def _json_of(value):
    try:
        return _encode(value)
    except (TypeError, ValueError, RecursionError):
        traceback.print_exc()
        return '{"error":"the value is not JSON"}'


def _answer(query, state, question):
    """Anybody may ask anything, and a query changes nothing. So its error does not cost the lane its leader."""
    try:
        return _json_of(query(state, question))
    except (Exception, SystemExit) as error:
        traceback.print_exc()
        return _encode({"error": repr(error)})


def _write_snapshot(folder, state, save):
    """Returns what it has noted in ORDER_FILE."""
    saved = save(state) if save else state
    if save and isinstance(saved, bytes):
        pathlib.Path(folder, "saved.bin").write_bytes(saved)
        return {}
    shared = _find_shared(saved, "save(state)" if save else "state")
    pathlib.Path(folder, "saved.json" if save else STATE_FILE).write_text(_encode(saved))
    if not shared:
        return {}
    # Not in a file of its own, because release 0.9.0 declines a snapshot with an unknown file.
    gaps = {"gaps": {"shared": shared}}
    pathlib.Path(folder, ORDER_FILE).write_text(json.dumps({"parts": [], **gaps}))
    return gaps


def _read_snapshot(snapshot, load):
    try:
        folder = pathlib.Path(snapshot["path"])
        # seqctl/app may add tables.json, which matters only in JavaScript.
        (file,) = (one for one in folder.iterdir() if one.name not in ("tables.json", ORDER_FILE))
        if file.name != STATE_FILE and not load:
            raise ValueError(f"the snapshot file {file.name} can only be read with a load function")
        saved = json.loads(file.read_bytes()) if file.suffix == ".json" else file.read_bytes()
        notes = json.loads((folder / ORDER_FILE).read_bytes()) if (folder / ORDER_FILE).exists() else {"parts": []}
        for path, first in notes.get("gaps", {}).get("shared", []):
            _part_at(saved, path[:-1])[path[-1]] = _part_at(saved, first)
        state = load(saved, snapshot.get("version")) if load else saved
        if state is None:
            raise ValueError("loading the snapshot returned no state")
        _restore_order(state, notes)
        return state
    except Exception as error:
        print(f"the snapshot at block {snapshot['height']} was not loaded: {error!r}")
        return None


def _part_at(value, path):
    for key in path:
        value = value[key]
    return value


def _lost_order(given, loaded, name, pairs, loaded_ids):
    """The digest sees no types, shared objects or order of keys. A lost order is returned, and the rest raises."""
    if type(given) is not type(loaded):
        raise ValueError(f"{LOSSY}: {name} was {type(given).__name__}, and comes back as {type(loaded).__name__}")
    if _is_mutable(given):
        if id(given) in pairs:
            first, first_loaded = pairs[id(given)]
            if loaded is not first_loaded:
                raise ValueError(f"{LOSSY}: {name} was the same object as {first}, and comes back as a copy")
            return None
        if id(loaded) in loaded_ids:
            raise ValueError(f"{LOSSY}: {name} was an object of its own, and comes back as an earlier part of the state")
        pairs[id(given)] = (name, loaded)
        loaded_ids.add(id(loaded))
    if isinstance(given, defaultdict) and given.default_factory and not loaded.default_factory:
        raise ValueError(f"{LOSSY}: {name} comes back without its default_factory")
    before, after = _parts_of(given), _parts_of(loaded)
    parts = []
    for key, part in before.items():
        if key not in after:
            raise ValueError(f"{LOSSY}: the key {key!r} of {name} comes back with another type")
        if order := _lost_order(part, after[key], f"{name}[{key!r}]", pairs, loaded_ids):
            parts.append([key, order])
    if list(before) != list(after):
        return {"keys": list(before), "parts": parts}
    return {"parts": parts} if parts else None


def _is_mutable(value):
    """Copies of any other value behave as the value does."""
    if isinstance(value, (dict, list, set, deque, bytearray)):
        return True
    is_frozen = getattr(getattr(value, "__dataclass_params__", None), "frozen", False)
    return hasattr(value, "__dict__") and not is_frozen and not isinstance(value, (str, int, float, tuple, enum.Enum))


def _restore_order(loaded, order):
    """The `load` of a later build may give another shape, so missing parts are passed over."""
    parts = _parts_of(loaded)
    for key, inner in order["parts"]:
        _restore_order(parts.get(key), inner)
    places = {key: place for place, key in enumerate(order.get("keys", []))}
    for key in sorted((key for key in parts if key in places), key=places.get):
        parts[key] = parts.pop(key)


def _parts_of(value):
    """Only the parts that the digest has read, because those are known to have no cycle."""
    if isinstance(value, dict):
        return value
    if isinstance(value, (list, tuple, deque)):
        return dict(enumerate(value))
    return {} if isinstance(value, (str, int, float, enum.Enum)) else getattr(value, "__dict__", {})


def _find_shared(root, name):
    """Returns [path, first path] for each list or dict that is in several places, which JSON would turn into copies.

    Raises for any other change: JSON turns a tuple into a list, a Counter into a dict and the key 1 into "1"."""
    paths, shared = {}, []

    def place_of(path):
        return name + "".join(f"[{json.dumps(key)}]" for key in path)

    def refuse(path, what):
        raise TypeError(f"{place_of(path)} {what}, which JSON cannot represent; convert the value in save and load")

    def visit(value, path):
        if type(value) in (dict, list):
            first = paths.setdefault(id(value), path)
            if first is path:
                visit_parts(value, path)
            elif path[: len(first)] == first:
                refuse(path, f"is a cycle back to {place_of(first)}")
            else:
                shared.append([path, first])
        elif type(value) is float and not math.isfinite(value):
            refuse(path, f"is {value}")
        elif type(value) is str and SURROGATE_PAIR.search(value):
            refuse(path, "has a pair of surrogates")
        elif value is not None and type(value) not in (str, int, bool, float):
            refuse(path, f"is of class {type(value).__name__}")

    def visit_parts(value, path):
        is_dict = type(value) is dict
        for key, part in value.items() if is_dict else enumerate(value):
            if is_dict and (type(key) is not str or (not key.isascii() and SURROGATE_PAIR.search(key))):
                refuse(path, f"has the key {key!r}")
            # Most parts are texts and integers, and a call for each would cost more than writing the snapshot.
            if type(part) is not int and not (type(part) is str and part.isascii()):
                visit(part, (*path, key))

    visit(root, ())
    return shared


class _Digests:
    """Unless seq asks, a large state is hashed only at multiples of a power of two, so replicas meet at those heights.

    History keeps these digests, so their form can never change."""

    every_blocks = 1

    def now(self, state):
        if self.every_blocks == math.inf:
            return None
        try:
            text = json.dumps(state, sort_keys=True, default=_plain)
        except (TypeError, ValueError, RecursionError) as error:
            print(f"warning: this state needs a function digest, and goes without digests: {error!r}")
            self.every_blocks = math.inf
            return None
        self.every_blocks = 1 << ((len(text) - 1) // HASHED_PER_BLOCK).bit_length()
        return hashlib.sha256(text.encode()).hexdigest()[:32]


def _plain(value):
    if isinstance(value, (set, frozenset)):
        return sorted(value)
    if isinstance(value, (bytes, bytearray)):
        return value.hex()
    if isinstance(value, (decimal.Decimal, datetime.date, datetime.time, datetime.timedelta, uuid.UUID)):
        return str(value)
    if isinstance(value, deque):
        return [value.maxlen, *value]
    if isinstance(value, enum.Enum):
        return value.value
    if not hasattr(value, "__dict__"):
        raise TypeError(f"the kit cannot hash a value of class {type(value).__name__}")
    return vars(value)
