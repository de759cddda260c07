// The history records of a store without a disk.
import type { StateHistory, HistoryRecord } from '../../../src/core/ports/state-history.js';
import { NO_HISTORY } from '../../../src/core/format/chain/state-history.js';

export function memoryHistory(): StateHistory {
  const records = new Map<number, HistoryRecord>();
  let mark = NO_HISTORY;
  return {
    get: (height) => (mark.disputed && height > mark.agreed ? undefined : records.get(height)),
    mark: () => mark,
    keep: (record) => void records.set(record.height, record),
    note: (next) => void (mark = next),
    forgetAbove: (height) => records.forEach((_, at) => at > height && records.delete(at)),
    flush: async () => {},
  };
}
