// Opens a bundle. It reads the file once, a line at a time, checks every line and the digest, and keeps only the file
// offset of each height. A height that is asked for is read again from its offset. Memory: 8 bytes a line, and one
// piece.
import { createHash } from 'node:crypto';
import { open, type FileHandle } from 'node:fs/promises';
import { program, seq } from '../../core/errors/steps.js';
import { LineSplitter } from '../../core/text/line-splitter.js';
import { SeqError } from '../../core/errors/errors.js';
import type { Height } from '../../core/protocol/types.js';
import {
  asEnd,
  asFacts,
  asHead,
  asLine,
  bundleError,
  FORMAT,
  LIMITS,
  VERSION,
  type BundleEnd,
  type BundleFacts,
  type BundleHead,
  type BundleLine,
} from './format.js';

const PIECE = 1024 * 1024;

/** Lines of ascending heights, as they stand in the file. `offsets` has one more element: the end. */
interface Pass {
  from: Height;
  offsets: number[];
}

export class BundleFile {
  private readonly cache = new Map<string, Promise<Map<Height, BundleLine[]>>>();

  private constructor(
    private readonly handle: FileHandle,
    readonly path: string,
    readonly head: BundleHead,
    readonly facts: BundleFacts['facts'],
    private readonly passes: readonly Pass[],
  ) {}

  static async open(path: string, signal?: AbortSignal): Promise<BundleFile> {
    const handle = await open(path, 'r').catch((error: NodeJS.ErrnoException) => {
      throw unreadable(path, error);
    });
    try {
      const stat = await handle.stat();
      // Reading a pipe or a device may never end.
      if (!stat.isFile())
        throw bundleError(
          'NOT_A_BUNDLE',
          path,
          stat.isDirectory() ? 'it is a directory' : 'the path is not a regular file',
        );
      if (stat.size > LIMITS.fileBytes)
        throw bundleError(
          'BUNDLE_TOO_LARGE',
          path,
          `the file has ${stat.size} bytes, and the limit is ${LIMITS.fileBytes}`,
        );
      const { head, facts, passes } = await scan(handle, path, signal);
      return new BundleFile(handle, path, head, facts, passes);
    } catch (error) {
      await handle.close();
      if (error instanceof SeqError || signal?.aborted) throw error;
      throw unreadable(path, error as NodeJS.ErrnoException);
    }
  }

  /**
   * The lines at these heights, newest pass first. All nodes ask for the same heights at the same time, so one read
   * serves all of them.
   */
  lines(from: Height, to: Height): Promise<Map<Height, BundleLine[]>> {
    const key = `${from}-${to}`;
    const known = this.cache.get(key);
    if (known !== undefined) return known;
    if (this.cache.size >= 2) this.cache.delete(this.cache.keys().next().value as string);
    const reading = this.readLines(from, to);
    this.cache.set(key, reading);
    reading.catch(() => this.cache.delete(key));
    return reading;
  }

  /** The highest height that has a line. 0 when there is no line. */
  get highest(): Height {
    return Math.max(0, ...this.passes.map(({ from, offsets }) => from + offsets.length - 2));
  }

  async close(): Promise<void> {
    await this.handle.close();
  }

  private async readLines(from: Height, to: Height): Promise<Map<Height, BundleLine[]>> {
    const found = new Map<Height, BundleLine[]>();
    for (const { from: first, offsets } of [...this.passes].reverse()) {
      const low = Math.max(from, first);
      const high = Math.min(to, first + offsets.length - 2);
      for (let height = low; height <= high; height += 1) {
        const at = offsets[height - first] as number;
        const end = offsets[height - first + 1] as number;
        const line = asLine(JSON.parse(await this.textAt(at, end)), this.head.nodes.length);
        if (line.height !== height)
          throw bundleError('BUNDLE_DAMAGED', this.path, 'the file was changed while it was being read');
        found.getOrInsert(height, []).push(line);
      }
    }
    return found;
  }

  private span: { at: number; bytes: Buffer } = { at: 0, bytes: Buffer.alloc(0) };

  /** Lines follow each other in the file, so a larger piece is read at once and kept. */
  private async textAt(at: number, end: number): Promise<string> {
    const { span } = this;
    if (at < span.at || end > span.at + span.bytes.length) {
      const bytes = Buffer.allocUnsafe(Math.max(PIECE, end - at));
      const { bytesRead } = await this.handle.read(bytes, 0, bytes.length, at);
      if (bytesRead < end - at)
        throw bundleError('BUNDLE_DAMAGED', this.path, 'the file was truncated while being read');
      this.span = { at, bytes: bytes.subarray(0, bytesRead) };
    }
    return this.span.bytes.toString('utf8', at - this.span.at, end - this.span.at);
  }
}

async function scan(handle: FileHandle, path: string, signal: AbortSignal | undefined) {
  const digest = createHash('sha256');
  const passes: Pass[] = [];
  let head: BundleHead | null = null;
  let facts: BundleFacts['facts'] | null = null;
  let end: BundleEnd | null = null;
  let count = 0;

  const take = (bytes: Buffer, at: number): void => {
    count += 1;
    if (count > LIMITS.lines) throw bundleError('BUNDLE_TOO_LARGE', path, `more than ${LIMITS.lines} lines`);
    if (end !== null) throw bundleError('BUNDLE_DAMAGED', path, `line ${count}: unexpected data after the end marker`);
    const line = parsed(bytes, count, path);
    if (head === null) head = headOf(line, path);
    else if (isObject(line) && 'end' in line) end = formed(() => asEnd(line), count, path);
    else if (facts !== null) throw bundleError('BUNDLE_DAMAGED', path, `line ${count}: the end marker is missing`);
    else if (isObject(line) && 'facts' in line) facts = formed(() => asFacts(line), count, path).facts;
    else {
      const { nodes, payloads } = head;
      const { height, blocks } = formed(() => asLine(line, nodes.length), count, path);
      if (blocks.some((block) => (block.data !== undefined) !== payloads))
        throw bundleError(
          'BUNDLE_DAMAGED',
          path,
          `line ${count}: this line and the bundle header disagree on whether block payloads are included`,
        );
      const pass = passes.at(-1);
      if (pass !== undefined && pass.from + pass.offsets.length - 1 === height)
        pass.offsets.push(at + bytes.length + 1);
      else if (passes.length < LIMITS.passes) passes.push({ from: height, offsets: [at, at + bytes.length + 1] });
      else throw bundleError('BUNDLE_DAMAGED', path, `line ${count}: heights out of order`);
    }
    if (end === null) digest.update(bytes).update('\n');
  };

  await eachLine(handle, path, signal, () => (head === null ? LIMITS.headBytes : LIMITS.lineBytes), take);
  const start = head as BundleHead | null;
  const found = facts as BundleFacts['facts'] | null;
  const last = end as BundleEnd | null;
  if (start === null) throw bundleError('NOT_A_BUNDLE', path, 'it is empty');
  if (found === null || last === null)
    throw bundleError('BUNDLE_DAMAGED', path, `the file is truncated after line ${count}`);
  if (last.lines !== count - 1)
    throw bundleError('BUNDLE_DAMAGED', path, `the file has ${count - 1} lines, but its end marker says ${last.lines}`);
  if (last.sha256 !== digest.digest('hex'))
    throw bundleError('BUNDLE_DAMAGED', path, "the file's content does not match its checksum");
  if (
    found.nodes.length !== start.nodes.length ||
    new Set(start.nodes.map((node) => node.id)).size !== start.nodes.length
  )
    throw bundleError('BUNDLE_DAMAGED', path, 'the lists of nodes in the file are inconsistent with each other');
  return { head: start, facts: found, passes };
}

/** A last line without a line end is not passed on: the file was cut, and the missing end is reported. */
async function eachLine(
  handle: FileHandle,
  path: string,
  signal: AbortSignal | undefined,
  most: () => number,
  take: (bytes: Buffer, at: number) => void,
): Promise<void> {
  const splitter = new LineSplitter();
  let lineAt = 0;
  let at = 0;
  for (;;) {
    signal?.throwIfAborted();
    const { bytesRead, buffer } = await handle.read(Buffer.allocUnsafe(PIECE), 0, PIECE, at);
    if (bytesRead === 0) break;
    at += bytesRead;
    for (const line of splitter.split(buffer.subarray(0, bytesRead))) {
      if (line.length > most()) throw tooLong(path, most(), lineAt === 0);
      take(line, lineAt);
      lineAt += line.length + 1;
    }
    if (splitter.pendingBytes > most()) throw tooLong(path, most(), lineAt === 0);
  }
  if (splitter.pendingBytes > 0 && lineAt === 0)
    throw bundleError('NOT_A_BUNDLE', path, 'the file has no complete line');
}

function tooLong(path: string, most: number, first: boolean): SeqError {
  return first
    ? bundleError('NOT_A_BUNDLE', path, 'the file has no bundle header')
    : bundleError('BUNDLE_TOO_LARGE', path, `a line of more than ${most} bytes`);
}

function parsed(bytes: Buffer, count: number, path: string): unknown {
  try {
    return JSON.parse(bytes.toString('utf8')) as unknown;
  } catch {
    throw count === 1
      ? bundleError('NOT_A_BUNDLE', path, 'the file has no bundle header')
      : bundleError('BUNDLE_DAMAGED', path, `line ${count} cannot be read`);
  }
}

function headOf(line: unknown, path: string): BundleHead {
  if (!isObject(line) || line['format'] !== FORMAT)
    throw bundleError('NOT_A_BUNDLE', path, 'the file has no bundle header');
  if (line['version'] !== VERSION)
    throw bundleError(
      'BUNDLE_VERSION',
      path,
      `the bundle has version ${String(JSON.stringify(line['version'])).slice(0, 20)}`,
    );
  return formed(() => asHead(line), 1, path);
}

function formed<T>(read: () => T, count: number, path: string): T {
  try {
    return read();
  } catch (error) {
    throw bundleError(
      'BUNDLE_DAMAGED',
      path,
      `line ${count}: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

function unreadable(path: string, error: NodeJS.ErrnoException): SeqError {
  const missing = error.code === 'ENOENT' || error.code === 'ENOTDIR';
  return new SeqError({
    code: missing ? 'FILE_NOT_FOUND' : 'FILE_UNREADABLE',
    message: `the bundle ${path} cannot be read`,
    why: error.code ?? error.message,
    changed: 'nothing',
    next: [program('ls', '-l', path), seq('stream export')],
  });
}
