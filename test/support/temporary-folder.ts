// The folder of a run of vitest that was started by hand. A worker process may be killed before its own handlers run, so
// the process that started the workers removes the folder. Under scripts/test.mjs, that script does.
import { newRunFolder, removeRunFolder } from '../../scripts/run-folder.mjs';

/** vitest calls this before the first worker starts. It calls the returned function after the last one has ended. */
export default function setup(): (() => void) | undefined {
  if (process.env['SEQ_TEST_LINES']) return undefined;
  const before = process.env['TMPDIR'];
  const folder = newRunFolder();
  process.env['TMPDIR'] = folder;
  return () => {
    if (before === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = before;
    removeRunFolder(folder);
  };
}
