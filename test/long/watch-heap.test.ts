// The heap of `seq watch` over 20,000 changing frames, with Ink bundled as in dist/.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { scaled, scaledTimeout } from '../support/scale.js';
import { newHome } from '../support/spawn-seq.js';

/** The charts keep 5,000 samples, and must be full after half of the frames. */
const FRAMES = 10 * scaled(2000, 1000);

test.each([1, 1000])(
  `watch: ${FRAMES} frames of %i lanes → the heap is flat once the histories are full`,
  async (lanes) => {
    const outdir = newHome();
    await build({
      entryPoints: [join(import.meta.dirname, 'watch-soak.mjs')],
      outdir,
      outExtension: { '.js': '.mjs' },
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      external: ['react-devtools-core'],
      define: { 'process.env.NODE_ENV': '"production"' },
      banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
    });
    const args = ['--expose-gc', join(outdir, 'watch-soak.mjs'), String(FRAMES), String(lanes)];
    const heapsMb = (await promisify(execFile)(process.execPath, args)).stdout.trim().split('\n').map(Number);
    process.stdout.write(`${lanes} lanes, heap in MB after each ${FRAMES / 10} frames: ${heapsMb.join(' ')}\n`);
    expect(Math.max(...heapsMb.slice(7)) - Math.max(...heapsMb.slice(2, 5))).toBeLessThan(1);
  },
  scaledTimeout(1_800_000),
);
