// Recognises how other tools spell a bucket or another host. To the file system, each of these is a local path.
import { mayExist } from '../../../core/base/missing-file.js';

const REMOTE_SPELLINGS: readonly RegExp[] = [
  // restic, rclone, scp and NFS: s3:bucket/prefix, host:path and 10.0.0.5:/srv.
  /^[^/]*:/,
  /^[^/]+@[^/]+/,
  /^\\\\/,
  /^(s3[an]?|gs|https?);?\/\//i,
  /^[^/]*\.(amazonaws\.com|googleapis\.com|core\.windows\.net|cloudflarestorage\.com|backblazeb2\.com)(\/|$)/i,
];
/** As in `backup-2027-01-08T12:00:00+01:00`. */
const TIME_OF_DAY = /(?<=^|[T_ -])\d\d:\d\d(:\d\d)?([+-]\d\d:\d\d)?(?!\d)/;

/** A path that begins with `./`, `../` or one `/` always means a directory. */
export function isSpelledAsRemote(path: string): boolean {
  const [, server] = /^\/\/([^/]+)/.exec(path) ?? [];
  // A shell variable that holds `/` produces //mnt/backup, which is no network share.
  if (server !== undefined) return !mayExist(`/${server}`);
  return REMOTE_SPELLINGS.some((spelling) => spelling.test(path.replace(TIME_OF_DAY, '')));
}

/** For a path that was made absolute before it was recorded, as in /srv/s3:bucket/prefix. */
export function hasBucketSegment(path: string): boolean {
  return /\/(s3|gs|b2|azure|swift|sftp|rclone):/i.test(path);
}
