// The base of `status`, `watch` and `events`, which must arrive at the same findings.
import type { StartCommands } from '../../core/inspect/view/cluster-view.js';
import type { AskSequencer } from '../../core/inspect/view/sequencers/silent-sequencers.js';
import { sequencerAsker } from '../compose/ask-sequencer.js';
import type { Cluster } from '../compose/open-cluster.js';
import type { Kind } from '../output/outputs.js';
import { SeqCommand } from './base-command.js';

export abstract class DiagnosingCommand<K extends Kind> extends SeqCommand<K> {
  private readonly askSequencer = sequencerAsker(
    () => this.callerAccess(),
    () => this.signal,
  );

  /** A sequencer that sends no heartbeats is asked at its HTTP address, because it may be paused or cut off. */
  protected override async hooksOf(cluster: Cluster): Promise<StartCommands & { askSequencer: AskSequencer }> {
    return { ...(await super.hooksOf(cluster)), askSequencer: this.askSequencer };
  }
}
