// Adapts what has a `close` method to `await using`. Inside such a scope, write `return await`: a promise that is only
// returned is still pending when the resource is closed.

interface Closable {
  close(): Promise<void> | void;
}

export function closing<T extends Closable>(resource: T): T & AsyncDisposable {
  return Object.assign(resource, { [Symbol.asyncDispose]: async () => resource.close() });
}

/** Closes all at once, including those that are added to the array later. */
export function closingAll<T extends Closable>(resources: T[]): T[] & AsyncDisposable {
  const close = async (): Promise<void> => void (await Promise.all(resources.map(async (one) => one.close())));
  return Object.assign(resources, { [Symbol.asyncDispose]: close });
}

/** If closing fails after another failure, the language wraps both. The earlier one is the cause to report. */
export function firstError(thrown: unknown): unknown {
  return thrown instanceof SuppressedError ? firstError(thrown.suppressed) : thrown;
}
