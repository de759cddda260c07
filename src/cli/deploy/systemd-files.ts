// The directives that give a unit's dynamic user its secrets and its backup directory. Root runs these commands (`+`),
// so they write only below directories that the service cannot change. They need no particular release of seq.
import { advice } from '../../core/errors/steps.js';
import { usageError } from '../support/terminal/failure.js';
import { backupDirectory, type Service } from './service.js';
import { isPlainPath, unitCommand, unitWord } from './systemd-syntax.js';

/**
 * Takes a directory, and pairs of a source and a name. It replaces no copy unless it can read every source. Other users
 * cannot enter `private`, and the service sees its content through a bind mount.
 */
const COPY_SECRETS =
  'umask 022; mkdir -p $1/secrets; cd $1; mkdir -p -m 700 private; cd private; rm -rf new; mkdir -p new secrets; ' +
  'shift; while [ $# -gt 0 ]; do install -m 444 "$1" new/$2; shift 2; done; mv -f new/* secrets';

/**
 * Takes the backup directory, and a directory of the service's user. It changes the owner only of an empty directory or
 * a backup, and only if that belongs to root or to a dynamic user (61184 to 65519). Root ignores modes, so the script
 * itself respects a mount point that was made unwritable. The root directory has that mode on some systems.
 */
export const ADOPT_BACKUP =
  'top=$1; while [ ! -e "$top" ]; do top=$(dirname "$top"); done; ' +
  '[ "$top" = / ] || stat -Lc %A "$top" | grep -q w || ' +
  '{ echo "$top is not writable, so there is no backup in $1; is its disk mounted?" >&2; exit 1; }; ' +
  'umask 022; mkdir -p "$1"; cd "$1"; old=$(stat -c %u .); ' +
  '[ $old != $(stat -c %u $2) ] && [ $old = 0 -o $old -ge 61184 -a $old -le 65519 ] || exit 0; ' +
  'ls -A | grep -qv -e ^seq-backup- -e ^lost+found || chown -hR --from=$old --reference=$2 .';

const BACKUP_SETUP_SECONDS = 20;

export function secretsDirectory({ name }: Service): string {
  return `/run/${name}.d/secrets`;
}

/** `LoadCredential` cannot do this, because it copies only at the start. */
export function secretDirectives(service: Service): string[] {
  if (service.secrets.length === 0) return [];
  const root = `/run/${service.name}.d`;
  const pairs = service.secrets.flatMap(({ path, name }) => [checkPath(path), name]);
  const copy = unitCommand(['/bin/sh', '-ec', COPY_SECRETS, 'copy-secrets', root, ...pairs]);
  return [
    '# Root copies the secrets at each start and reload, into a directory that only this service can read.',
    `ExecStartPre=+${copy}`,
    `ExecReload=+${copy}`,
    `ExecStopPost=+/bin/rm -rf ${root}/private`,
    `BindReadOnlyPaths=-${root}/private/secrets:${secretsDirectory(service)}`,
  ];
}

/** A backup is optional, so a failure of these directives does not stop the start (`-`). */
export function backupDirectives(service: Service): string[] {
  const path = backupDirectory(service);
  if (path === undefined || isOwnDirectory(service, path)) return [];
  const limit = ['timeout', '-s', 'KILL', String(BACKUP_SETUP_SECONDS)];
  const adopt = ['/bin/sh', '-ec', ADOPT_BACKUP, 'adopt-backup', path, `/run/${service.name}`];
  return [
    "# Root creates the backup directory, and gives it to the service's user.",
    `RuntimeDirectory=${service.name}`,
    `ExecStartPre=-+${unitCommand([...limit, ...adopt])}`,
    `ReadWritePaths=${unitWord(`-${path}`)}`,
  ];
}

/** The service can write there already, and could plant a link there. */
export function isOwnDirectory({ name }: Service, path: string): boolean {
  return new RegExp(`^/var/(lib|cache)/(private/)?${name}(/|$)`).test(path);
}

function checkPath(path: string): string {
  if (isPlainPath(path)) return path;
  throw usageError(`a systemd unit cannot name the file ${JSON.stringify(path)}`, [
    advice('rename the file, so that its path has no control character, and no space or backslash at its end'),
  ]);
}
