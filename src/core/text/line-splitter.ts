// Cuts a stream of bytes into lines. Each caller has its own limit for a line, which it checks after every chunk.

const NEWLINE = 0x0a;

export class LineSplitter {
  #parts: Buffer[] = [];
  #pendingBytes = 0;

  /** The length of the line that has no newline yet. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Yields the lines that `chunk` completes, without their newlines. Its memory is shared, so it must not change. */
  *split(chunk: Buffer): Generator<Buffer, void, undefined> {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      const last = chunk.subarray(start, end);
      start = end + 1;
      if (this.#pendingBytes === 0) {
        yield last;
      } else {
        this.append(last);
        yield this.takePending();
      }
    }
    if (start < chunk.length) this.append(chunk.subarray(start));
  }

  /** Adds to the pending bytes without looking for newlines. */
  append(bytes: Buffer): void {
    if (bytes.length > 0) this.#parts.push(bytes);
    this.#pendingBytes += bytes.length;
  }

  /** Removes and returns the bytes after the last newline. */
  takePending(): Buffer {
    const pending = Buffer.concat(this.#parts, this.#pendingBytes);
    this.#parts = [];
    this.#pendingBytes = 0;
    return pending;
  }
}
