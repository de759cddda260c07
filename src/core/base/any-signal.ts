// The only caller of `AbortSignal.any`, which a lint rule forbids elsewhere. On Node 20 its result holds its sources
// weakly, so an `AbortSignal.timeout` among them can be garbage-collected and never fire (nodejs/node#57867).

const sourcesOf = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/** A signal that is aborted as soon as one of these is. */
export function anySignal(...signals: (AbortSignal | undefined)[]): AbortSignal {
  const sources = signals.filter((signal) => signal !== undefined);
  // eslint-disable-next-line no-restricted-properties
  const combined = AbortSignal.any(sources);
  sourcesOf.set(combined, sources);
  return combined;
}
