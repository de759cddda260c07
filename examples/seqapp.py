"""Runs an application as the child of `seq run`. Copy this file beside your program. It needs Python 3.10.

    from seqapp import serve
    serve(version="1", initial=lambda lane: {}, apply=lambda state, item, block: ..., query=lambda state, question: ...)

docs/APPLICATIONS.md describes the arguments, and docs/ROLLUP.md those for `--producer exec`. They are those of
`seqctl/app`, in snake case.
"""
import base64, copy, datetime, decimal, enum, hashlib, json, math, os, pathlib, re, sys, threading, time
import traceback, uuid
from collections import defaultdict, deque, namedtuple
from collections.abc import ItemsView, Iterator, ValuesView
from dataclasses import dataclass, field

Item = namedtuple("Item", "key bytes text")
Block = namedtuple("Block", "height timestamp")
CommittedBlock = namedtuple("CommittedBlock", "height timestamp lane hash parent bytes text")
BlockRequest = namedtuple("BlockRequest", "lane sequencer height parent fence max_bytes deadline_ms items refuse draft")


class Unavailable(Exception):
    """Raised by `produce` when it cannot build any block now. The lease moves on, and no item is blamed."""


# The state itself. What `save` returns has another name, so that a build without `load` declines it.
STATE_FILE = "state.json"
# The order of keys that `save` and `load` lose, and the places that hold one object. Absent if there are none.
ORDER_FILE = "order.json"
# On average, a block pays for hashing at most this much of the state.
HASHED_PER_BLOCK = 32 * 1024
# The next block waits for a digest, so a block pays for only this much, while that leaves few blocks without one.
CHEAP_BYTES_PER_BLOCK = 4 * 1024
CHEAP_MAX_BLOCKS = 8
LOSSY = "the function load does not return the same state that the function save was given"
NEEDS_APPLY = "this child process has no produce function; add one, or run it with --apply, on a batch lane"
NEEDS_PRODUCER = "this child process has no apply function; run it with --producer exec instead of --apply"
CHANGED_STATE = "the block may never commit, so only apply_block may change the state; try changes on request.draft()"
HEALTH_INTERVAL_S = 1
# seq never asks an unavailable child again. This is long enough for a standby to take the lease.
PRODUCE_PAUSE_S = 3
# The share of the size limit that a further attempt at a block aims for.
RETRY_FILL = 0.9
# JSON reads these two characters back as one.
SURROGATE_PAIR = re.compile("[\ud800-\udbff][\udc00-\udfff]")

_to_seq = os.fdopen(os.dup(1), "w")
_writing = threading.RLock()
_encode = json.JSONEncoder(allow_nan=False, separators=(",", ":")).encode


def _print_to_stderr():
    os.dup2(2, 1)
    sys.stdout.flush()
    sys.stdout = sys.stderr


# A line that the program prints before it calls `serve` would already end it.
if "SEQUENCER_PROTOCOL" in os.environ:
    _print_to_stderr()


def serve(*, initial, apply=None, produce=None, apply_block=None, version=None, query=None, save=None, load=None,
          digest=None, tick=None, wake_at=None, health=None):
    """Serves every lane that `seq` opens, and returns when stdin ends."""
    _print_to_stderr()
    if version is not None and (type(version) is not str or len(version.encode()) > 64):
        raise TypeError("serve() needs a string of up to 64 bytes as version")
    if bool(produce) != bool(apply_block) or not (apply or produce):
        raise TypeError("serve() needs apply, or both produce and apply_block")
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

    def open_lane(lane, sequencer, snapshot):
        if health:
            _availability.monitor(lambda: health(sequencer))
        lanes.pop(lane, None)
        state = _read_snapshot(snapshot, load) if snapshot else initial(lane)
        if state is None:
            return _say("opened", lane=lane, height=0, declined=True)
        lanes[lane] = _Lane(state, sequencer)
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

    def propose(message, lane, opened):
        if not produce:
            raise RuntimeError(NEEDS_APPLY)
        try:
            data, taken, refused = _build_block(produce, opened, message)
        except Unavailable as outage:
            if not _availability.is_supported:
                raise
            check_digest(opened)
            return _availability.pause(lane, message["height"], str(outage))
        check_digest(opened)
        encoded = f',"data":"{base64.b64encode(data).decode()}"'
        _say("block", encoded, lane=lane, height=message["height"], taken=taken, refused=refused)

    def check_digest(opened):
        """A state with a digest of its own may live elsewhere, out of the reach of the read-only views."""
        if opened.own_digest is not None and digest(opened.state) not in (None, opened.own_digest):
            raise TypeError(f"produce has changed the digest of the state: {CHANGED_STATE}")

    def results_of(message, lane, state, block):
        """As JSON. Each is written at once: a result may be a part of the state, which the next item changes."""
        if "items" in message:
            if not apply:
                raise RuntimeError(NEEDS_PRODUCER)
            results = (apply(state, _item_of(item), block) for item in message["items"])
        else:
            if not apply_block:
                raise RuntimeError(NEEDS_APPLY)
            data = base64.b64decode(message["data"])
            place = (*block, lane, message["hash"], message["parent"])
            results = apply_block(state, CommittedBlock(*place, data, data.decode(errors="replace")))
        if isinstance(results, Iterator):
            return f"[{','.join(map(_json_of, results))}]"
        if not isinstance(results, (list, tuple)):
            return _json_of(results)  # seq warns of anything but a list or null.
        try:
            return _encode(results)
        except (TypeError, ValueError, RecursionError):
            return f"[{','.join(map(_json_of, results))}]"

    def handle(message, lane, opened):
        kind, state, digests = message["type"], opened.state, opened.digests
        if kind == "committed":
            block = Block(message["height"], message["timestamp"])
            if tick:
                tick(state, block)
            results = results_of(message, lane, state, block)
            is_due = message.get("digest") or block.height % digests.every_blocks == 0
            opened.own_digest = digest(state) if digest else None
            hashed = digests.now(state) if is_due and not digest else opened.own_digest
            _say("ack", wish(state) + (f',"results":{results}' if results != "null" else ""), lane=lane, state=hashed)
        elif kind == "produce":
            propose(message, lane, opened)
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

    features = {"snapshot": True, "query": query, "empty-blocks": tick or wake_at, "digest": not digest}
    _say("hello", protocol=2, features=[name for name, has in features.items() if has], version=version)
    for message in map(json.loads, sys.stdin.buffer):
        lane = message["lane"]
        if message["type"] == "close":
            _availability.forget(lane)
        try:
            if message["type"] == "open":
                open_lane(lane, message.get("id"), message.get("snapshot"))
            elif lane in lanes:
                handle(message, lane, lanes[lane])
        except (Exception, SystemExit) as error:
            # The state may be half changed, so this lane is given up. The other lanes go on, also after a sys.exit.
            traceback.print_exc()
            lanes.pop(lane, None)
            _say("failed", lane=lane, reason=repr(error))


def set_unavailable(reason, lane=None):
    """Keeps this sequencer from leading the lane, or any lane, until `set_available`. Any thread may call it."""
    _availability.declare(lane, str(reason))


def set_available(lane=None):
    _availability.declare(lane, None)


class _Availability:
    """The program, its `health` and its `produce` can each report an outage. seq keeps only the latest message, so the
    end of one outage must not hide another."""

    def __init__(self):
        self.is_supported = "availability" in os.environ.get("SEQUENCER_FEATURES", "").split(",")
        # What the program has said, by lane. The key None stands for all lanes, and the value None for "available".
        self.declared = {}
        # For each lane whose `produce` has raised Unavailable: the reason, and the timer that ends the outage.
        self.paused = {}
        self.health_failure = None
        self.health_thread = None

    def declare(self, lane, reason):
        with _writing:
            if lane is None:
                self.declared.clear()
            self.declared[lane] = reason
            self.report(lane)

    def pause(self, lane, height, reason):
        """Replies to the `produce` of that height."""
        def resume():
            with _writing:
                if self.paused.get(lane) == (reason, timer):
                    del self.paused[lane]
                    self.report(lane)

        timer = threading.Timer(PRODUCE_PAUSE_S, resume)
        timer.daemon = True
        with _writing:
            self.paused[lane] = (reason, timer)
            _say("unavailable", lane=lane, height=height, reason=reason)
        timer.start()

    def forget(self, lane):
        with _writing:
            self.declared.pop(lane, None)
            self.paused.pop(lane, None)

    def monitor(self, health):
        if self.health_thread is None:
            self.health_thread = threading.Thread(target=self.poll, args=[health], daemon=True)
            self.health_thread.start()

    def poll(self, health):
        while True:
            try:
                health()
                failure = None
            except (Exception, SystemExit) as error:
                failure = str(error) or repr(error)
            with _writing:
                if failure != self.health_failure:
                    self.health_failure = failure
                    self.report(None)
            time.sleep(HEALTH_INTERVAL_S)

    def report(self, lane):
        if not self.is_supported:
            return
        # A message without a lane replaces those of the single lanes.
        for one in dict.fromkeys([None, *self.declared, *self.paused]) if lane is None else [lane]:
            declared = self.declared.get(one if one in self.declared else None)
            reasons = (declared, self.health_failure, self.paused.get(one, [None])[0])
            reason = next((reason for reason in reasons if reason is not None), None)
            _say("available" if reason is None else "unavailable", lane=one, reason=reason)


_availability = _Availability()


def _build_block(produce, opened, message):
    """Returns the data, the count of taken items and the refusals. A block that is too large is built again from fewer
    items, and an item that alone is too large is refused."""
    started_at, max_bytes = time.monotonic(), message["maxBytes"]

    def attempt(count):
        offered, reasons = [_item_of(item) for item in message["items"][:count]], {}
        request = BlockRequest(
            message["lane"], opened.sequencer, message["height"], message["parent"], message["fence"], max_bytes,
            deadline_ms=max(0, message["deadlineMs"] - int(1000 * (time.monotonic() - started_at))),
            items=list(offered),
            refuse=lambda item, reason: reasons.update({id(item): str(reason)}),
            draft=lambda: copy.deepcopy(opened.state),
        )
        views = _Views(hashes_parts=opened.calls_to_skip == 0)
        try:
            proposal = produce(views.of(opened.state, ()), request)
        finally:
            opened.calls_to_skip = max(opened.calls_to_skip - 1, views.hashed_length // HASHED_PER_BLOCK)
            views.check()
        match proposal:
            case (str() | bytes() | bytearray() as data, [*taken]):
                return data.encode() if isinstance(data, str) else data, *_count_taken(offered, taken, reasons)
        raise TypeError("produce must return (data, taken): str or bytes, and the list of the items in the block")

    data, taken, refused = attempt(len(message["items"]))
    while len(data) > max_bytes and taken > 1:
        data, taken, refused = attempt(max(1, int(taken * RETRY_FILL * max_bytes / len(data))))
    if len(data) > max_bytes and taken == 1:
        reason = f"a block with only this item has {len(data)} bytes, and the limit is {max_bytes}"
        data, refused = attempt(0)[0], [{"index": 0, "reason": reason}]
    if len(data) > max_bytes:
        raise ValueError(f"produce returned {len(data)} bytes without any item, and the limit is {max_bytes}")
    return data, taken, refused


def _count_taken(offered, taken, reasons):
    """The first item that is neither taken nor refused is offered again, and so are all after it. A wrong count would
    give a receipt to an item that is in no block, or put an item into two."""
    refused, matched = [], 0
    for index, item in enumerate(offered):
        if id(item) in reasons:
            refused.append({"index": index, "reason": reasons[id(item)]})
        elif matched < len(taken) and item is taken[matched]:
            matched += 1
        else:
            break
    count = matched + len(refused)
    if matched == len(taken):
        return count, refused
    stray = next((index for index, item in enumerate(offered) if item is taken[matched]), None)
    if stray is None:
        raise TypeError(f"taken[{matched}] of produce is not one of request.items")
    if id(offered[stray]) in reasons:
        raise TypeError(f"produce has both taken and refused item {stray}")
    if stray < count:
        raise TypeError(f"produce has taken item {stray} twice")
    raise TypeError(f"produce has taken item {stray} before item {count}; take or refuse the items in the order of "
                    "request.items")


class _Views:
    """The state as `produce` sees it. Dicts and lists become read-only copies as they are read. Other objects are
    handed out as they are, and compared afterwards: large ones for only some blocks, as the state is for its digest."""

    SCALARS = frozenset([str, int, float, bool, bytes, type(None)])

    def __init__(self, hashes_parts):
        self.hashes_parts, self.hashed_length = hashes_parts, 0
        self.views, self.watched = {}, []
        # Kept, because an `except` around a transaction would turn this error into the refusal of a valid item.
        self.violation = None

    def of(self, part, path):
        if type(part) in self.SCALARS:
            return part
        if id(part) not in self.views:
            self.views[id(part)] = self.wrap(part, path)
        return self.views[id(part)]

    def wrap(self, part, path):
        if type(part) is tuple:
            return tuple(self.of(one, (*path, index)) for index, one in enumerate(part))
        if type(part) in (dict, list):
            view = (_ReadOnlyDict if type(part) is dict else _ReadOnlyList)(part)
            view._views, view._part, view._path = self, part, path
            return view
        if self.hashes_parts:
            text = self.text_of(part)
            self.watched.append((part, path, text))
            self.hashed_length += len(text)
        return part

    def check(self):
        if self.violation:
            raise self.violation
        for part, path, text in self.watched:
            if self.text_of(part) != text:
                raise TypeError(f"produce has changed {self.name_of(path)}: {CHANGED_STATE}")

    def reject(self, path):
        self.violation = self.violation or TypeError(f"produce tried to change {self.name_of(path)}: {CHANGED_STATE}")
        raise self.violation

    @staticmethod
    def text_of(part):
        """Empty for a part that cannot be hashed, such as a connection."""
        try:
            return json.dumps(part, default=_plain)
        except (TypeError, ValueError, RecursionError):
            return ""

    @staticmethod
    def name_of(path):
        return "state" + "".join(f"[{json.dumps(key, default=repr)}]" for key in path)


class _ReadOnly:
    """A view is a real dict or list, so that json.dumps and isinstance accept it. A copy of it can be changed."""

    def _reject(self, *_, **__):
        self._views.reject(self._path)

    def __setitem__(self, key, *_):
        self._views.reject((*self._path, key))

    __delitem__ = __setitem__
    clear = pop = _reject

    def __getitem__(self, key):
        part = self._part[key]
        return part if type(part) in _Views.SCALARS else self._views.of(part, (*self._path, key))

    def __copy__(self):
        return self.copy()

    def __reduce_ex__(self, _):
        return type(self._part), (self._part,)


class _ReadOnlyDict(_ReadOnly, dict):
    popitem = update = __ior__ = _ReadOnly._reject

    def __iter__(self):
        """Without this method, dict(view) would bypass __getitem__."""
        return iter(self._part)

    def get(self, key, default=None):
        return self[key] if key in self else default

    def setdefault(self, key, _=None):
        return self[key] if key in self else self.__setitem__(key)

    def items(self):
        return ItemsView(self)

    def values(self):
        return ValuesView(self)

    def copy(self):
        return dict(self)


class _ReadOnlyList(_ReadOnly, list):
    append = extend = insert = remove = reverse = sort = __iadd__ = __imul__ = _ReadOnly._reject

    def __getitem__(self, key):
        return [self[at] for at in range(len(self))[key]] if isinstance(key, slice) else super().__getitem__(key)

    def __iter__(self):
        return map(self.__getitem__, range(len(self)))

    def __reversed__(self):
        return iter(self[::-1])

    def __add__(self, other):
        return self[:] + other

    def __radd__(self, other):
        return other + self[:]

    def copy(self):
        return self[:]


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
        cheap = min(CHEAP_MAX_BLOCKS - 1, (len(text) - 1) // CHEAP_BYTES_PER_BLOCK)
        self.every_blocks = 1 << max(cheap, (len(text) - 1) // HASHED_PER_BLOCK).bit_length()
        return hashlib.sha256(text.encode()).hexdigest()[:32]


@dataclass
class _Lane:
    state: object
    sequencer: str
    digests: _Digests = field(default_factory=_Digests)
    # What the application's `digest` returned after the last block.
    own_digest: str | None = None
    # The calls of `produce` that go without a comparison of large objects.
    calls_to_skip: int = 0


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
