// An engine may sort with any stable algorithm, and versions of Node.js differ. This stands in for another engine.

/** Insertion sort takes quadratic time. */
const MAX_LENGTH = 16;

export async function withInsertionSort<T>(work: () => T | Promise<T>): Promise<T> {
  const builtIn = Array.prototype.sort;
  Array.prototype.sort = function (this: unknown[], compare?: (a: unknown, b: unknown) => number): unknown[] {
    if (compare === undefined || this.length > MAX_LENGTH || this.includes(undefined))
      return builtIn.call(this, compare);
    for (let next = 1; next < this.length; next++)
      for (let at = next; at > 0 && compare(this[at - 1], this[at]) > 0; at--)
        [this[at - 1], this[at]] = [this[at], this[at - 1]];
    return this;
  };
  try {
    return await work();
  } finally {
    Array.prototype.sort = builtIn;
  }
}
