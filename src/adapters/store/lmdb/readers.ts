// LMDB's table of readers, in which other programs take a slot. LMDB reuses no page that
// such a reader may still see, so one that was killed or stands still makes the file grow with every transaction.

interface Root {
  readerCheck(): number;
  readerList(): string;
  getStats(): object;
}

interface Reading {
  pid: number;
  transaction: number;
}

const CHECK_EVERY_MS = 1000;
/** A transaction holds the blocks of up to a second, so a reader that is this far behind may hold back many MiB. */
const BEHIND_TRANSACTIONS = 10;

/** Clears dead readers, and names each living one that holds space back, once. Returns the function that stops it. */
export function watchReaders(file: { root: Root }, holdsBack: (pid: number) => void): () => void {
  let named = new Set<number>();
  let before: Reading[] = [];
  const timer = setInterval(() => {
    const { root } = file;
    root.readerCheck();
    const now = readersBehind(root);
    // A short read can be far behind a writer that catches up. One that stands still is seen twice.
    const still = now.filter((one) => before.some((it) => it.pid === one.pid && it.transaction === one.transaction));
    before = now;
    const behind = new Set(still.map(({ pid }) => pid));
    for (const pid of behind) if (!named.has(pid)) holdsBack(pid);
    named = behind;
  }, CHECK_EVERY_MS).unref();
  return () => clearInterval(timer);
}

function readersBehind(root: Root): Reading[] {
  // Each line has a pid, a thread, and the transaction that it reads, or `-` between two reads.
  const reading = [...root.readerList().matchAll(/^\s*(\d+) \w+ (\d+)$/gm)]
    .map(([, pid, transaction]) => ({ pid: Number(pid), transaction: Number(transaction) }))
    .filter(({ pid }) => pid !== process.pid);
  if (reading.length === 0) return [];
  const { lastTxnId } = root.getStats() as { lastTxnId: number };
  return reading.filter((one) => lastTxnId - one.transaction > BEHIND_TRANSACTIONS);
}
