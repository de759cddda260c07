// What the live screen costs, as the real program in a real terminal on a lab.
//   npm run bench -- watch live [SECONDS]                      against its budget
//   npm run bench -- watch beside RUN_JS [LANES] [SECONDS]     at the same time as the bin/run.js of an earlier release
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const CURRENT = resolve('bin/run.js');
const WARM_UP_MS = 4000;
const home = mkdtempSync(join(tmpdir(), 'seq-bench-watch-'));
const env = { PATH: process.env['PATH'], HOME: home, TERM: 'xterm-256color', LANG: 'C.UTF-8' };
const print = (text: string) => process.stdout.write(`${text}\n`);

class Watch {
  private readonly child: ChildProcess;
  private readonly pidFile = join(mkdtempSync(join(home, 'w')), 'pid');
  private output = '';

  constructor(program: string, [columns, rows]: readonly number[], flags = '') {
    const line =
      `stty rows ${rows} cols ${columns}; echo $$ > ${this.pidFile}; ` +
      `exec ${process.execPath} ${program} watch -c lab ${flags}`;
    this.child = spawn('script', ['-qfec', line, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'], env });
    this.child.stdout!.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    process.once('exit', () => this.child.kill());
  }

  /** The time until the terminal gets this text. */
  async timeUntil(text: string, key = ''): Promise<number> {
    const signal = AbortSignal.timeout(30_000);
    const startedAt = performance.now();
    this.output = '';
    this.child.stdin!.write(key);
    while (!this.output.includes(text)) await once(this.child.stdout!, 'data', { signal });
    return performance.now() - startedAt;
  }

  async measure(seconds: number): Promise<{ cpuPercent: number; kbPerSecond: number; rssMb: number }> {
    await sleep(WARM_UP_MS);
    const before = this.usage();
    this.output = '';
    await sleep(1000 * seconds);
    const { ticks, rssMb } = this.usage();
    return {
      cpuPercent: (ticks - before.ticks) / seconds,
      kbPerSecond: Buffer.byteLength(this.output) / seconds / 1024,
      rssMb,
    };
  }

  /** Moves the cursor, opens the help and closes it. Sorted. */
  async timeKeys(): Promise<number[]> {
    const times: number[] = [];
    for (let round = 0; round < 10; round += 1)
      for (const [key, text] of [
        ['j', '›'],
        ['k', '›'],
        ['?', 'uspen'],
        ['?', 'QUENCER'],
      ] as const) {
        times.push(await this.timeUntil(text, key));
        await sleep(110);
      }
    return times.sort((a, b) => a - b);
  }

  async quit(): Promise<void> {
    this.child.stdin!.write('q');
    await once(this.child, 'close');
  }

  private usage(): { ticks: number; rssMb: number } {
    const stat = readFileSync(`/proc/${Number(readFileSync(this.pidFile, 'utf8'))}/stat`, 'utf8');
    const fields = stat
      .replace(/^.*\) /, '')
      .split(' ')
      .map(Number);
    return { ticks: fields[11]! + fields[12]!, rssMb: fields[21]! / 256 };
  }
}

function startLab(program: string, ...flags: string[]): void {
  const lab = (...args: string[]) => execFileSync(process.execPath, [program, 'lab', ...args], { env, stdio: 'pipe' });
  process.once('exit', () => {
    lab('down');
    rmSync(home, { recursive: true, force: true });
  });
  lab('up', ...flags);
}

async function live(seconds = '30'): Promise<void> {
  startLab(CURRENT);
  for (const [columns, rows, cpuLimit] of [
    [80, 24, 3],
    [140, 40, 5],
  ] as const) {
    const watch = new Watch(CURRENT, [columns, rows]);
    const firstMs = await watch.timeUntil('quit');
    const { cpuPercent, kbPerSecond, rssMb } = await watch.measure(Number(seconds));
    await watch.quit();
    print(`${columns}x${rows}  load ${loadavg()[0]!.toFixed(1)}`);
    print(`  cpu          asked <= ${cpuLimit} %       measured ${cpuPercent.toFixed(1)} %`);
    print(`  to terminal  asked <= 2 KB/s    measured ${kbPerSecond.toFixed(2)} KB/s`);
    print(`  rss          asked <= 150 MB    measured ${rssMb.toFixed(0)} MB`);
    print(`  first frame  asked < 800 ms     measured ${firstMs.toFixed(0)} ms`);
  }
}

async function beside(earlier = CURRENT, lanes = '1', seconds = '20'): Promise<void> {
  // The earlier release runs the cluster, because it may not know the current format level.
  startLab(earlier, ...(lanes === '1' ? [] : ['--lanes', lanes]));
  for (const size of [
    [80, 24],
    [160, 50],
  ]) {
    const watches = [earlier, CURRENT].map((program) => new Watch(program, size, lanes === '1' ? '' : "--lanes '*'"));
    await Promise.all(watches.map((watch) => watch.timeUntil('QUENCER')));
    const costs = await Promise.all(watches.map((watch) => watch.measure(Number(seconds))));
    print(`${size.join('x')}, ${lanes} lanes, load ${loadavg()[0]!.toFixed(1)}`);
    for (const [index, watch] of watches.entries()) {
      const { cpuPercent, kbPerSecond, rssMb } = costs[index]!;
      const keysMs = await watch.timeKeys();
      const [p50, p90, max] = [0.5, 0.9, 1].map((part) => keysMs[Math.ceil(part * keysMs.length) - 1]!.toFixed(0));
      await watch.quit();
      print(
        `  ${index === 0 ? 'earlier' : 'current'}  cpu ${cpuPercent.toFixed(1)} %  ${kbPerSecond.toFixed(2)} KB/s  ` +
          `rss ${rssMb.toFixed(0)} MB  key p50 ${p50} ms, p90 ${p90} ms, max ${max} ms`,
      );
    }
  }
}

const [mode, ...args] = process.argv.slice(2);
await (mode === 'beside' ? beside(...args) : live(...args));
process.exit();
