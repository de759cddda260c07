// Who makes a change? For the audit record: user, host, and the command without secrets. Also finds those secrets.
import { hostname, userInfo } from 'node:os';
import type { Operator } from '../../../core/nodes/records/audit-record.js';
import { givenCommand } from '../terminal/confirm.js';
import { stepLine } from '../../../core/errors/step-lines.js';

/** The name may come from the variable USER, and goes into requests to the leader. */
const MAX_USER_LENGTH = 256;

export function operatorOf(id: string, argv: readonly string[]): Operator {
  return {
    by: `${userName().slice(0, MAX_USER_LENGTH)}@${hostname()}`,
    host: hostname(),
    command: stepLine(givenCommand(id, argv)).text.slice(0, 500),
  };
}

/** A user id without an entry in the system's user list has no name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return process.env['USER'] || String(process.getuid?.() ?? 'unknown');
  }
}

interface WithPassword {
  password?: string | undefined;
  sentinel?: { password?: string | undefined } | undefined;
}

/** The passwords that this command was configured with. */
export function secretsOf({ addresses }: { addresses: readonly WithPassword[] }): string[] {
  return addresses.flatMap(({ password, sentinel }) =>
    [password, sentinel?.password].filter((secret) => secret !== undefined),
  );
}
