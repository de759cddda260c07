// A process that runs an exec child until it is killed. It reports on stdout when the child is ready. Arguments: the
// command.
import { systemClock } from '../../../src/core/base/system-clock.js';
import { childSpawner } from '../../../src/adapters/child/child-process.js';
import { ChildHost } from '../../../src/core/child/child-host.js';
import { execProducer } from '../../../src/core/child/exec.js';

const [command, ...args] = process.argv.slice(2) as [string, ...string[]];
const options = {
  id: 'seq-a',
  manyLanes: false,
  identity: { cluster: 'c1.1', lane: '' },
  command,
  args,
  clock: systemClock,
  chain: { head: () => ({ height: 0 }), get: () => undefined },
  maxBlockBytes: 4096,
  log: () => undefined,
};
const producer = execProducer({ ...options, host: new ChildHost({ ...options, spawn: childSpawner(options) }) });
setInterval(() => {
  if (producer.ready().ready) process.stdout.write('ready\n');
}, 20);
