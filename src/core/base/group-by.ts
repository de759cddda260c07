/** As `Map.groupBy`, which Node.js 20 lacks. An element whose key is undefined is left out. */
export function groupBy<T, Key>(all: Iterable<T>, keyOf: (one: T) => Key | undefined): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const one of all) {
    const key = keyOf(one);
    if (key === undefined) continue;
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(one);
  }
  return groups;
}
