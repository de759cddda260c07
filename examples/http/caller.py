# caller.py NAME URL… < numbers
import http.client, itertools, json, sys, time, urllib.error, urllib.request

name, urls = sys.argv[1], itertools.cycle(sys.argv[2:])
url = next(urls)
for number, line in enumerate(sys.stdin.buffer):
    headers = {"Idempotency-Key": f"{name}-{number}", "Content-Type": "application/octet-stream"}
    while True:
        try:
            request = urllib.request.Request(f"{url}/v1/submit", line.strip(), headers)
            with urllib.request.urlopen(request, timeout=40) as answer:
                print(json.load(answer)["height"], flush=True)
            break
        except urllib.error.HTTPError as refusal:
            said = refusal.read()
            if refusal.code < 500 and b'"retryable":true' not in said:
                sys.exit(said.decode())
        except (OSError, ValueError, http.client.HTTPException):
            pass  # The outcome is unknown. The key makes it safe to send the item again.
        url = next(urls)
        time.sleep(0.2)
