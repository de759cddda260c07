// A process that opens the default lane of an old store, and kills itself at the Nth report of progress.
// Arguments: the store, the report (`progress` for the move into `lanes.mdb`, or `keyProgress`), N.
import { LaneStores } from '../../../src/adapters/store/lane-stores.js';
import { SeqError } from '../../../src/core/errors/errors.js';

const [dir, report, step] = process.argv.slice(2) as [string, string, string];
let reports = 0;
const kill = (): void => void (++reports === Number(step) && process.kill(process.pid, 'SIGKILL'));
try {
  const stores = await LaneStores.open(dir, { [report]: kill });
  await stores.lane({ cluster: 'c1', lane: '' });
  await stores.close();
} catch (error) {
  if (!(error instanceof SeqError)) throw error;
  process.stderr.write(error.why);
  process.exitCode = error.exit;
}
