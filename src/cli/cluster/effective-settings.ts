// The settings in effect with their origins, as `seq config show` prints them. For a secret only its source is shown,
// never its value.
import { SeqError } from '../../core/errors/errors.js';
import { NUMERIC_SETTINGS } from '../../core/protocol/lane-settings.js';
import { setting, settingText, type Setting, type Sources } from '../config/settings.js';
import { withoutInvalidAddress } from '../support/flags/address-flags.js';
import { usesTls, withoutSecrets } from '../support/flags/node-url.js';
import { shownSecretFile } from '../support/flags/secret-file.js';
import { defaultText, SETTINGS, type DeclaredSetting, type SettingName } from '../support/flags/settings-table.js';
import type { NodeSettings, Surroundings } from './settings.js';

export interface EffectiveSetting {
  name: string;
  value: string | boolean | null;
  origin: Setting<unknown>['origin'];
  from: string;
  /** For people: when a default is not the value in effect. Programs read `value`, so it never holds a sentence. */
  hint?: string;
}

export interface EffectiveNode {
  [column: string]: string | boolean | null;
  id: string | null;
  url: string;
  username: string | null;
  /** `file PATH`, `command`, `environment NAME`, or null. */
  password: string | null;
  tls: boolean;
}

const SHOWN_APART: SettingName[] = ['context', 'node'];
const AGREED_HINT = 'the default for a new cluster; seq status -o wide shows the value of an existing one';

export function effectiveSettings(around: Surroundings): { settings: EffectiveSetting[]; nodes: EffectiveNode[] } {
  const { sources } = around;
  const common = SETTINGS.filter((one) => one.common).map((one) => commonSetting(sources, one));
  const others = SETTINGS.filter((one) => !one.common && !SHOWN_APART.includes(one.name))
    .map(({ name }) => ({ name, ...settingText(sources, name) }))
    .filter(({ origin }) => origin !== 'default');
  return { settings: [...common, ...others.map(asWritten)], nodes: nodesOf(around) };
}

function commonSetting(sources: Sources, declared: DeclaredSetting): EffectiveSetting {
  const { name, type } = declared;
  // `check` has more output formats than the table lists, so the value of `output` is not parsed here.
  const { value, origin, from } = name === 'output' ? settingText(sources, name) : setting(sources, name);
  const { context } = sources;
  if (origin === 'default' && name === 'lane' && context?.entry.lane !== undefined)
    return { name, origin: 'context', from: `context ${context.name}`, value: context.entry.lane };
  if (origin === 'default' && name === 'output')
    return { name, origin, from, value: process.stdout.isTTY ? 'table' : 'plain', hint: defaultText(declared) };
  const shown = typeof value === 'boolean' ? value : (type.format?.(value) ?? String(value));
  // This command reads no node, so it cannot know what a cluster has agreed on.
  const isAgreed = origin === 'default' && NUMERIC_SETTINGS.some(({ flag }) => flag === name);
  return { name, origin, from, value: shown, ...(isAgreed && { hint: AGREED_HINT }) };
}

/** A setting whose default depends on the command is shown only when it is set, and as it was written. */
function asWritten({ name, value, origin, from }: EffectiveSetting): EffectiveSetting {
  const isSecretFile = name === 'http-token-file' || name === 'http-key';
  const text = isSecretFile
    ? shownSecretFile(String(value))
    : withoutSecrets(withoutInvalidAddress(name, String(value)));
  return { name, origin, from, value: text === 'true' || text === 'false' ? text === 'true' : text };
}

function nodesOf(around: Surroundings): EffectiveNode[] {
  try {
    return around.clusterSettings().nodes.map((node) => ({
      id: node.id,
      url: node.url,
      username: node.username ?? null,
      password: placeOf(node),
      tls: usesTls(node),
    }));
  } catch (error) {
    // Showing the configuration must work while no cluster is named. Any other error ends the command.
    if (error instanceof SeqError && error.code === 'NO_CLUSTER') return [];
    throw error;
  }
}

function placeOf(node: NodeSettings): string | null {
  if (node.passwordFile !== undefined) return `file ${shownSecretFile(node.passwordFile)}`;
  if (node.passwordCommand !== undefined) return 'command';
  return node.passwordEnv === undefined ? null : `environment ${node.passwordEnv}`;
}
