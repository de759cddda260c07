// Cancels one request. It replaces AbortController on the path of every forwarded request, where creating an
// AbortSignal and its listeners is a large part of the CPU time.
export class Cancellation {
  /** Undefined until it is aborted. */
  reason: string | undefined;
  /** The one step that is in progress. It is not called for an earlier abort, so check `reason` first. */
  onAbort: ((reason: string) => void) | undefined;

  abort(reason: string): void {
    if (this.reason !== undefined) return;
    this.reason = reason;
    this.onAbort?.(reason);
  }
}
