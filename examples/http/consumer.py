# consumer.py DATABASE URL…
import http.client, itertools, json, sqlite3, sys, time, urllib.error, urllib.request

db = sqlite3.connect(sys.argv[1])
db.execute("CREATE TABLE IF NOT EXISTS account AS SELECT 0 AS total, '' AS cursor")
for url in itertools.cycle(sys.argv[2:]):
    total, cursor = db.execute("SELECT total, cursor FROM account").fetchone()
    try:
        start = f"after={cursor}" if cursor else "from=1"
        for line in urllib.request.urlopen(f"{url}/v1/items?{start}", timeout=30):
            if line == b"\n" or not line.endswith(b"\n"):
                continue
            item = json.loads(line)
            if "error" in item:
                break  # If the error lasts, the next request is refused with it.
            total, cursor = total + int(item["data"]), item["cursor"]
            with db:
                db.execute("UPDATE account SET total = ?, cursor = ?", (total, cursor))
            print(total, flush=True)
    except urllib.error.HTTPError as refusal:
        said = refusal.read()
        if refusal.code < 500 and b'"retryable":true' not in said:
            sys.exit(said.decode())
    except (OSError, http.client.HTTPException):
        pass
    time.sleep(0.2)
