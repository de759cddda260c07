#!/usr/bin/env python3
# A limit order book with price-time priority, one for each lane. It needs seqapp.py beside it.
#   seq run … --apply -- python3 examples/orderbook.py
# An item is {"side": "buy", "price": 101, "size": 5}. Its result has its id, its trades and the size that rests.
# A query is {"depth": 3}: the best orders of both sides.
import bisect, hashlib, json
from seqapp import serve

def place(book, item, block):
    try: order = json.loads(item.bytes); side, price, size = order["side"], order["price"], order["size"]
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

def best_orders(book, question):
    depth = question.get("depth") if isinstance(question, dict) else None
    top = {side: book[side][:depth if type(depth) is int else 10] for side in ("buy", "sell")}
    return {"orders": book["orders"], **top}

serve(
    version="2", initial=lambda lane: {"orders": 0, "buy": [], "sell": []}, apply=place, query=best_orders,
    # A new program needs neither. They keep the snapshots and digests of the order book of release 0.2.0 valid.
    load=lambda book, version: book, digest=lambda book: hashlib.sha256(json.dumps(book).encode()).hexdigest(),
)
