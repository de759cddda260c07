// Finds out whether CONFIG is blocked, so that no next step is a `config set` that cannot work. Nothing is changed.
import type { ConfigBlock } from '../../core/errors/config-step.js';
import { send } from './connection.js';
import { hasCode, lacksCommand } from './error-replies.js';
import { text } from './replies.js';
import { isErrorReply, type Wire } from './wire/wire.js';

/** No server has this setting, so CONFIG SET can only fail. */
const NO_SETTING = 'seq-permission-test';

/** Undefined: this user may run the subcommand. ACL DRYRUN is preferred, because it leaves no entry in ACL LOG. */
export async function findConfigBlock(
  client: Wire,
  user: string,
  subcommand: 'GET' | 'SET',
): Promise<ConfigBlock | undefined> {
  const args = subcommand === 'GET' ? [subcommand, NO_SETTING] : [subcommand, NO_SETTING, ''];
  try {
    return text(await send(client, 'acl', ['DRYRUN', user, 'CONFIG', ...args])) === 'OK' ? undefined : 'denied';
  } catch (error) {
    if (!isErrorReply(error)) throw error;
    if (lacksCommand(error, 'tried')) return 'missing';
  }
  try {
    await send(client, 'config', args);
  } catch (error) {
    if (!isErrorReply(error)) throw error;
    if (lacksCommand(error, 'sent')) return 'missing';
    if (hasCode(error, 'NOPERM')) return 'denied';
  }
  return undefined;
}
