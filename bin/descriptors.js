// Finds the file descriptors that this process was started with, for the command of `seq lock`. Node marks the low ones
// close-on-exec, like its own. It must run before anything opens a file or touches process.stdout. It needs /proc.
import { constants, lstatSync, readdirSync, readlinkSync } from 'node:fs';

/** Those above standard error. */
export function inheritedDescriptors() {
  const open = descriptorsOf('self').filter(({ number }) => number > 2);
  const ofParent = new Set(descriptorsOf(process.ppid).map(({ target }) => target));
  const hasBothEnds = ({ target, writes }) => open.some((other) => other.target === target && other.writes !== writes);
  // Node's own are event descriptors, and pipes to itself. The jobserver of make is such a pipe too, but the parent has it.
  const isOwn = (one) =>
    one.target.startsWith('anon_inode:') ||
    (one.target.startsWith('pipe:') && hasBothEnds(one) && !ofParent.has(one.target));
  return open.filter((one) => !isOwn(one)).map(({ number }) => number);
}

function descriptorsOf(pid) {
  const describe = (name) => {
    const path = `/proc/${pid}/fd/${name}`;
    return { number: Number(name), target: readlinkSync(path), writes: lstatSync(path).mode & constants.S_IWUSR };
  };
  return orNone(() => readdirSync(`/proc/${pid}/fd`)).flatMap((name) => orNone(() => [describe(name)]));
}

/** The descriptor that read the folder is closed by now, and a parent of another user shows nothing. */
function orNone(read) {
  try {
    return read();
  } catch {
    return [];
  }
}
