/** As `Map.groupBy`, but an element whose key is undefined is left out. */
export function groupBy<T, Key>(all: Iterable<T>, keyOf: (one: T) => Key | undefined): Map<Key, T[]> {
  const groups = Map.groupBy(all, (one) => keyOf(one));
  groups.delete(undefined);
  return groups as Map<Key, T[]>;
}
