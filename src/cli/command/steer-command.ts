// What the commands that steer a fleet share: the way to its lanes and processes, and how long an effect is waited for.
import * as Flags from '@oclif/core/flags';
import { fleetOf } from '../../core/fleet/lane-access.js';
import { parseServices, type Service } from '../../core/format/heartbeat/presence.js';
import { refuseLaneFlag } from './lane-names.js';
import { ACT_FLAGS } from '../support/flags/flags.js';
import { ChangeCommand } from './change-command.js';
import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import type { Kind } from '../output/outputs.js';

export const STEER_FLAGS = {
  'dry-run': ACT_FLAGS['dry-run'],
  // Scripts pass --yes to every change.
  yes: { ...ACT_FLAGS.yes, description: 'has no effect, because this command never asks' },
  reason: ACT_FLAGS.reason,
};

export const ACROSS_GROUPS_FLAG = {
  'across-groups': Flags.boolean({ description: 'allow lanes to change their group, which copies their history' }),
  'accept-missing': Flags.string({
    options: ['child', 'backup', 'child,backup', 'backup,child'],
    helpValue: 'child|backup|child,backup',
    dependsOn: ['across-groups'],
    description: "move lanes although the new group lacks the old group's child process or backup",
  }),
};

export function groupOptions(flags: { 'across-groups': boolean; 'accept-missing'?: string | undefined }): {
  acrossGroups: boolean;
  acceptMissing: Service[];
} {
  return { acrossGroups: flags['across-groups'], acceptMissing: parseServices(flags['accept-missing'] ?? '') };
}

export abstract class SteerCommand<K extends Kind> extends ChangeCommand<K> {
  // For its manifest, oclif stops collecting at a class without static fields, such as ChangeCommand.
  static override baseFlags = ChangeCommand.baseFlags;
  static override ownTimeoutMs = 60_000;

  protected async steering(flags: { lane?: string | undefined; reason?: string | undefined; 'dry-run'?: boolean }) {
    refuseLaneFlag(flags);
    const timeoutMs = (await this.ownTimeout()).value;
    await this.surroundings();
    const cluster = await this.cluster({ lane: DEFAULT_LANE });
    return {
      ...this.changeOptions(flags, cluster),
      ...(await fleetOf(cluster)),
      timeoutMs,
      command: this.asGiven,
      progress: (line: string) => this.note(line),
    };
  }
}
