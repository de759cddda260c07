// The nodes as one `seq lock` asks them. It follows the members of the default lane while they change, and looks after
// nodes that have lost their data, because no sequencer need run (docs/PROTOCOL.md section 13).
import type { Clock, NodePort } from '../ports/ports.js';
import { bounded } from '../nodes/ask-all.js';
import { vouchForLocks } from '../nodes/records/keep-locks.js';
import { newest, type Configuration } from '../protocol/configuration.js';
import type { NodeAnswer } from '../protocol/lock.js';
import type { CallResult, NodeCall, NodeReply } from '../protocol/types.js';

type LockCall = Extract<NodeCall, { script: 'read_locks' | 'hold_lock' }>;
type Answers<C extends LockCall> = NodeAnswer<CallResult[C['script']]>[];

export interface LockNodesOptions {
  nodes: readonly NodePort[];
  /** The configuration by which `nodes` were opened. */
  configuration: Configuration | null;
  openMember(member: { id: string; url: string }): Promise<NodePort>;
  /** Re-admits nodes that lost their data, unless a sequencer is there to do it. */
  readmit(nodes: readonly NodePort[]): Promise<void>;
  /** Calls back when this node says that the lock was released. Returns a function that stops it. */
  onReleased(node: NodePort, listener: () => void): () => void;
  limitMs: number;
  clock: Clock;
}

/** A re-admission that is not possible, or not this process's to do, is tried again after this time. */
const READMIT_EVERY_MS = 2000;

export class LockNodes {
  private readonly ports: Map<string, NodePort>;
  private configuration: Configuration | null;
  private listener: (() => void) | null = null;
  private readonly hints = new Map<NodePort, () => void>();
  private tending: Promise<void> | null = null;
  private readmitAt = 0;

  constructor(private readonly options: LockNodesOptions) {
    this.ports = new Map(options.nodes.map((node) => [node.id, node]));
    this.configuration = options.configuration;
  }

  /** Resolves when the answers so far are `enough`, so that a node that hangs delays nobody; else with all answers. */
  ask<C extends LockCall>(
    call: C,
    enough: (answers: Answers<C>) => boolean,
    only?: readonly string[],
  ): Promise<Answers<C>> {
    const { limitMs, clock } = this.options;
    const asked = [...this.ports.values()].filter(({ id }) => only?.includes(id) ?? true);
    const answers: Answers<C> = [];
    return new Promise((resolve) => {
      if (asked.length === 0) resolve(answers);
      for (const node of asked)
        void bounded(node.call(call, limitMs) as Promise<NodeReply<never>>, limitMs, clock).then((reply) => {
          answers.push({ id: node.id, reply });
          if (answers.length === asked.length) this.tend(answers);
          if (answers.length === asked.length || enough(answers)) resolve([...answers]);
        });
    });
  }

  /** The listener hears of releases, and of nodes that have come to count. Null ends that. */
  listen(listener: (() => void) | null): void {
    this.listener = listener;
    const wanted = listener === null ? [] : [...this.ports.values()];
    for (const [node, stop] of this.hints) {
      if (wanted.includes(node)) continue;
      stop();
      this.hints.delete(node);
    }
    const tell = (): void => this.listener?.();
    for (const node of wanted) if (!this.hints.has(node)) this.hints.set(node, this.options.onReleased(node, tell));
  }

  /** Resolves when the work on nodes that is under way has ended. */
  async settled(): Promise<void> {
    await this.tending;
  }

  private tend(answers: Answers<LockCall>): void {
    // A failure here costs no lease. The next answers show the same need again.
    this.tending ??= this.lookAfter(answers)
      .catch(() => undefined)
      .finally(() => (this.tending = null));
  }

  private async lookAfter(answers: Answers<LockCall>): Promise<void> {
    const { clock, readmit } = this.options;
    const facts = answers.flatMap(({ reply }) => (reply.outcome === 'accepted' ? [reply.value] : []));
    let changed = await this.follow(newest(this.configuration, ...facts.map(({ config }) => config)));
    const nodes = [...this.ports.values()];
    const lost = answers.some(({ reply }) => reply.outcome === 'refused' && reply.reason === 'NOT_ADMITTED');
    // A term that died in the middle of a change leaves two configurations. Only another term settles that.
    const split = new Set(facts.map(({ config }) => config.split(' ', 1)[0])).size > 1;
    const readmits = (lost || split) && clock.now() >= this.readmitAt;
    if (readmits) await readmit(nodes).finally(() => (this.readmitAt = clock.now() + READMIT_EVERY_MS));
    if (readmits || facts.some(({ doubtMs }) => doubtMs > 0))
      changed = (await vouchForLocks(nodes, this.options)) > 0 || changed;
    if (changed) this.listener?.();
  }

  /** Opens the members that have joined or moved. True: the nodes to ask have changed. */
  private async follow(next: Configuration | null): Promise<boolean> {
    const former = this.configuration;
    if (next === null || next === former) return false;
    const moved = next.members.filter(
      ({ id, since }) => !this.ports.has(id) || since !== former?.members.find((one) => one.id === id)?.since,
    );
    for (const member of moved) this.ports.set(member.id, await this.options.openMember(member));
    // A removal that was abandoned comes back as a later configuration, which opens the member again.
    const gone = [...this.ports.keys()].filter((id) => !next.members.some((member) => member.id === id));
    for (const id of gone) this.ports.delete(id);
    this.configuration = next;
    this.listen(this.listener);
    return moved.length + gone.length > 0;
  }
}
