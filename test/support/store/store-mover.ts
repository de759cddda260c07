// A process that moves the default lane of a store into its other file, and kills itself at the Nth report of progress.
// Arguments: the store, `forwards` or `back`, N.
import { LaneStores } from '../../../src/adapters/store/lane-stores.js';
import { downgrade } from '../../../src/adapters/store/migration/migrate.js';

const [dir, direction, step] = process.argv.slice(2) as [string, string, string];
let reports = 0;
const progress = (): void => void (++reports === Number(step) && process.kill(process.pid, 'SIGKILL'));
if (direction === 'back') await downgrade(dir, '', { progress });
else await (await LaneStores.open(dir, { progress })).close();
