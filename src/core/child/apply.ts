// `seq run --apply`: the blocks are batches of the submitted items, and a child applies them (docs/APPLICATIONS.md).
// A sequencer whose child is not up does not lead, because its submitters would get no results.
import type { Producer } from '../ports/ports.js';
import { batchProducer } from './batch.js';
import { ChildMachine, type MachineOptions } from './child-machine.js';

export function applyProducer(
  options: MachineOptions & { maxBlockBytes: number },
): Producer & { machine: ChildMachine } {
  const machine = new ChildMachine(options, null);
  machine.start();
  return {
    ...batchProducer(options),
    machine,
    neededFrom: () => machine.replica.neededFrom(),
    prepareStart: () => machine.replica.prepareStart(),
    ready: () => machine.ready(),
    committed: (block) => machine.committed(block),
    onFailure: (listener) => machine.onFailure(listener),
    close: () => machine.close(),
  };
}
