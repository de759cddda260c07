#!/usr/bin/env python3
# A limit order book with price-time priority, one for each lane:
#   seq run … --eager --apply -- python3 examples/orderbook.py
# An item is {"side": "buy", "price": 101, "size": 5}. Its result has its id, its trades and the size that rests.
# A query is {"depth": 3}: the best orders of both sides.
import base64, bisect, hashlib, json, pathlib, sys

def place(book, data):
    try: order = json.loads(base64.b64decode(data)); side, price, size = order["side"], order["price"], order["size"]
    except Exception: return {"error": "an order is JSON with side, price and size"}
    if side not in ("buy", "sell") or not all(type(n) is int and 0 < n < 2**53 for n in (price, size)):
        return {"error": "side is buy or sell; price and size are whole numbers above 0"}
    book["orders"] += 1
    sign, other, trades = (1, book["sell"], []) if side == "buy" else (-1, book["buy"], [])
    while size and other and sign * other[0]["price"] <= sign * price:
        best, traded = other[0], min(size, other[0]["size"])
        trades.append({"with": best["id"], "price": best["price"], "size": traded})
        size, best["size"] = size - traded, best["size"] - traded
        if not best["size"]: other.pop(0)
    rest = {"id": book["orders"], "price": price, "size": size}
    if size: bisect.insort(book[side], rest, key=lambda o: -sign * o["price"])
    return {"id": book["orders"], "trades": trades, "rests": size}

def say(type, **fields): print(json.dumps({"type": type, **fields}), flush=True)

books = {}
say("hello", protocol=2, features=["query", "snapshot"])
for message in map(json.loads, sys.stdin.buffer):
    kind, lane, book = message["type"], message["lane"], books.get(message["lane"])
    if kind == "open":
        saved, books[lane] = message.get("snapshot"), {"orders": 0, "buy": [], "sell": []}
        if saved: books[lane] = json.loads(pathlib.Path(saved["path"], "book.json").read_text())
        say("opened", lane=lane, height=saved["height"] if saved else 0)
    elif kind == "committed":
        results = [place(book, item["data"]) for item in message["items"]]
        say("ack", lane=lane, results=results, state=hashlib.sha256(json.dumps(book).encode()).hexdigest())
    elif kind == "query":
        depth = message["query"].get("depth") if isinstance(message["query"], dict) else None
        top = {side: book[side][:depth if type(depth) is int else 10] for side in ("buy", "sell")}
        say("answer", lane=lane, id=message["id"], answer={"orders": book["orders"], **top})
    elif kind == "snapshot":
        pathlib.Path(message["path"], "book.json").write_text(json.dumps(book))
        say("snapshotted", lane=lane)
