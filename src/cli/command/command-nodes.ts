// Which nodes does a command talk to? Those of the settings, those recorded in a bundle, or those of the other dialect.
// Nothing is loaded or opened before the command asks for it.
import type { Interfaces } from '@oclif/core';
import { advice } from '../../core/errors/steps.js';
import type { Aim } from '../../core/errors/step-lines.js';
import { aimAsGiven, aimAt } from '../cluster/aim.js';
import type { FuelCluster } from '../compose/fuel-nodes.js';
import type { Surroundings } from '../cluster/settings.js';
import type { Machine } from '../compose/machine.js';
import type { Cluster } from '../compose/open-cluster.js';
import { setting } from '../config/settings.js';
import type { Meta } from '../output/envelope.js';
import { usageError } from '../support/terminal/failure.js';

export interface OpenRequest {
  identity?: 'discover' | 'as-configured';
  members?: 'of-the-cluster' | 'as-listed';
  lane?: string;
}

/** What the nodes need from the command that opens them. */
export interface CommandSide {
  id: string;
  /** The flags that the command defines, whether given or not. */
  knownFlags: Interfaces.FlagInput;
  needsConfig: boolean;
  given(): Record<string, unknown>;
  machine(): Machine | undefined;
  signal: AbortSignal;
  timeoutMs(): Promise<number | null>;
  step(doing: string): void;
  warning(text: string): void;
  onClose(closer: () => Promise<void>): void;
}

/** Commands that show a listed node which is no member as a row of its own. */
const SHOW_STRANGERS: readonly string[] = ['status', 'watch', 'node:list'];
/** These ask them who leads: two leaders of one cluster are critical. */
const ASK_STRANGERS = /^(doctor|wait|check:.*)$/;

function strangerText(command: string): string {
  if (command === 'cluster:recover')
    return (
      "that server counts toward the quorum only if a sequencer's store records that it joined the " + 'cluster later'
    );
  return ASK_STRANGERS.test(command) ? 'that server does not count toward the quorum' : 'it is ignored';
}

const DEFAULT_IS_A_NAME = '--lane default means a lane with that name; the default lane is --lane _default';

function mistakesDefaultLane({ identity, views }: Cluster): boolean {
  const isKnown = [...views.values()].some((reply) => reply.outcome === 'accepted' && reply.value.cluster !== '');
  return identity.lane === 'default' && !isKnown;
}

/** They have no --dry-run, and still write to the cluster. */
const WRITE_AT_ONCE = /^(lock|snapshot|submit|chaos)$/;

/** What these change must outlive the data of the nodes, where the sequencers recover them by themselves. */
const SYNC_STORES = /^(hold|resume|lane:(add|rm|pin|unpin)|node:replace|cluster:(set|resize))$/;

export class CommandNodes {
  contextName: string | null = null;
  private around: Promise<Surroundings> | undefined;
  private cluster: Cluster | undefined;
  private opened: Aim | undefined;
  private counted: () => Partial<Pick<Meta, 'nodesAsked' | 'nodesAnswered' | 'quorum'>> = () => ({});

  constructor(private readonly command: CommandSide) {}

  /** For `meta` of the envelope. */
  counts(): Partial<Pick<Meta, 'nodesAsked' | 'nodesAnswered' | 'quorum'>> {
    return this.counted();
  }

  /** The scope of the command as it was typed, which its next steps repeat. */
  async aim(): Promise<Aim> {
    const aim = { ...(await this.clusterAim()), ...((await this.lacksTokenFile()) && { lacksTokenFile: true }) };
    // For `lab up` and `chaos`, --lanes is a number.
    const { lanes: pattern } = this.command.given();
    if (typeof pattern !== 'string') return aim;
    return { ...aim, lanes: { pattern, command: this.command.id.replaceAll(':', ' ') } };
  }

  private async lacksTokenFile(): Promise<boolean> {
    if (this.cluster === undefined || this.around === undefined) return false;
    const { lacksTokenFile } = await import('../cluster/settings.js');
    const { settings } = this.cluster;
    return this.around.then(({ sources }) => lacksTokenFile(sources, settings)).catch(() => false);
  }

  private async clusterAim(): Promise<Aim> {
    if (this.opened !== undefined) return this.opened;
    // If the settings are what is wrong, the command that failed says so.
    const settings = await this.around?.then((around) => around.clusterSettings()).catch(() => null);
    return aimAsGiven(this.command.given(), settings ?? null);
  }

  /** Config file, context, environment and flags together. `lane`: one of several named lanes. */
  async surroundings(lane?: string): Promise<Surroundings> {
    const given = this.command.given();
    if (lane !== undefined) {
      const { surroundings } = await import('../cluster/settings.js');
      return surroundings({ ...given, lane }, process.env);
    }
    this.around ??= import('../cluster/settings.js').then(async ({ surroundings }) => {
      // The lab makes and removes its context, and uses no other. A shell may name it before and after.
      const env = this.command.id.startsWith('lab:') ? { ...process.env, SEQ_CONTEXT: undefined } : process.env;
      const found = await surroundings(given, env, !this.command.needsConfig);
      this.contextName = found.sources.context?.name ?? null;
      return found;
    });
    return this.around;
  }

  async open(request: OpenRequest): Promise<Cluster> {
    const bundle = this.command.given()['from-bundle'] as string | undefined;
    const cluster = bundle === undefined ? await this.live(request) : await this.remembered(bundle);
    this.cluster = cluster;
    this.opened = aimAt(cluster);
    if (bundle === undefined && request.lane === undefined && (await this.selectsLane()))
      this.opened.defaultLane = 'selected';
    if (mistakesDefaultLane(cluster)) this.command.warning(DEFAULT_IS_A_NAME);
    if (cluster.replaced !== undefined) this.command.warning(cluster.replaced);
    for (const { id, from, to } of cluster.readdressed)
      this.command.warning(`using ${to} for ${id}, because the server at ${from} is not the current ${id}`);
    const counted = strangerText(this.command.id);
    if (!SHOW_STRANGERS.includes(this.command.id))
      for (const { port } of cluster.strangers)
        this.command.warning(
          `${port.id} (${port.url}) is not a member of cluster ${cluster.identity.cluster} ` +
            `(${cluster.nodes.map(({ id }) => id).join(', ')}); ${counted}`,
        );
    this.command.onClose(() => cluster.close());
    this.counted = () => ({
      nodesAsked: cluster.asked.length,
      nodesAnswered: cluster.answers(),
      quorum: cluster.quorum,
    });
    return cluster;
  }

  /** After the command's work. */
  async syncStores(): Promise<void> {
    const { cluster, command } = this;
    if (!cluster?.configuration?.settings.autoRecover || !SYNC_STORES.test(command.id) || command.given()['dry-run'])
      return;
    command.step("waiting until the sequencers' stores have recorded the membership change");
    for (const text of await (await import('../../core/change/roster/auto-recover.js')).syncStores(cluster))
      command.warning(text);
  }

  /** Whether a flag, a variable, the context or a bundle selects one lane, which may be the default lane. */
  async selectsLane(): Promise<boolean> {
    if (this.command.given()['from-bundle'] !== undefined) return true;
    const { sources } = await this.surroundings();
    return setting(sources, 'lane').origin !== 'default' || Boolean(sources.context?.entry.lane);
  }

  private async live({ lane, ...options }: OpenRequest): Promise<Cluster> {
    const [{ openCluster }, around] = await Promise.all([
      import('../compose/open-cluster.js'),
      this.surroundings(lane),
    ]);
    const { id, knownFlags, signal } = this.command;
    // A command that may change something must know which cluster the nodes belong to. A command that makes a cluster,
    // or makes it anew, finds that out by itself.
    const purpose = 'dry-run' in knownFlags ? ('act' as const) : ('read' as const);
    return openCluster(around, {
      ...options,
      machine: this.command.machine(),
      ...(id.startsWith('cluster') ? {} : { purpose }),
      followsReplaced: purpose === 'read' && !WRITE_AT_ONCE.test(id),
      signal,
      timeoutMs: await this.command.timeoutMs(),
    });
  }

  /** The same nodes as recorded in a file. Nothing is asked over the network. */
  private async remembered(path: string): Promise<Cluster> {
    const [{ openBundle }, around] = await Promise.all([import('../compose/bundle.js'), this.surroundings()]);
    this.command.step(`reading ${path}`);
    const { cluster, context, note } = await openBundle(path, {
      on: setting(around.sources, 'on').value ?? null,
      signal: this.command.signal,
    });
    this.contextName = context;
    this.command.warning(note);
    return cluster;
  }

  /** Null: the nodes hold this program's own keys. */
  async openFuel(): Promise<FuelCluster | null> {
    const given = this.command.given();
    if (given['from-bundle'] !== undefined) {
      if (given['dialect'] === 'fuel')
        throw usageError('--from-bundle cannot be combined with --dialect fuel', [
          advice('remove --dialect, because a bundle always holds a seq cluster'),
        ]);
      return null;
    }
    const [{ openFuel }, around] = await Promise.all([import('../compose/fuel-nodes.js'), this.surroundings()]);
    const cluster = await openFuel(around);
    if (cluster === null) return null;
    this.opened = cluster.aim;
    this.command.onClose(() => cluster.close());
    this.counted = () => ({ nodesAsked: cluster.nodes.length, quorum: cluster.quorum });
    return cluster;
  }
}
