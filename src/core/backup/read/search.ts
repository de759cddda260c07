// Finds heights in a backup: the last block at a time, and where the de-duplication window of a block begins. Lanes
// share the files of rounds, so both search for all lanes together.
import { keyNamesOf } from '../../format/chain/items.js';
import { parseConfiguration } from '../../protocol/configuration.js';
import { evictionCause, type KeyLimits } from '../../protocol/key-window.js';
import { workingSettings } from '../../protocol/open-settings.js';
import type { Height } from '../../protocol/types.js';
import { eachAhead, fewAtOnce } from '../ahead.js';
import type { Damage } from '../errors.js';
import { firstOf, headOf, heldOf, type BackedChain } from '../catalog/holdings.js';
import { rangeAt, within } from '../ranges.js';
import { headersAt, readChains, type Backup } from './read.js';

/** The blocks whose time and number of keys are in memory together. */
const WINDOW_BLOCKS = 500_000;
const FIRST_STEP = 256;

export interface AtTime {
  /** The last block that is known to be no later. 0 when there is none. */
  height: Height;
  timestamp: number;
  /** The block above it cannot be read, so that one may be no later either. */
  damage?: Damage;
}

export async function heightsAt(
  backup: Backup,
  chains: readonly BackedChain[],
  timeMs: number,
): Promise<Map<BackedChain, AtTime>> {
  const found = new Map<BackedChain, AtTime>();
  const boundBy = (blocks: BackedChain['blocks'] | undefined): AtTime | undefined =>
    blocks?.lastMs !== undefined && blocks.lastMs <= timeMs
      ? { height: blocks.last, timestamp: blocks.lastMs }
      : undefined;
  const inRounds = chains.filter(({ blocks }) => blocks.filedTo < blocks.last && !boundBy(blocks));
  const early =
    inRounds.length === 0
      ? undefined
      : await backup.log?.seek((record) =>
          inRounds.every(({ folder }) => (record.chains.get(folder)?.blocks.lastMs ?? 0) <= timeMs),
        );
  await eachAhead(chains, Math.min(4, fewAtOnce(backup.target)), async (chain) => {
    const recorded = boundBy(chain.blocks) ?? boundBy(early?.record.chains.get(chain.folder)?.blocks);
    const isExact = recorded !== undefined && recorded.height >= chain.blocks.filedTo;
    found.set(chain, isExact ? recorded : await bisect(backup, chain, timeMs));
  });
  let wants = chains.map((chain) => {
    const { height } = found.get(chain)!;
    return { chain, from: height === 0 ? firstOf(chain, 0) : height + 1, to: headOf(chain), untilMs: timeMs };
  });
  while (wants.length > 0) {
    const aboveGaps: typeof wants = [];
    for await (const piece of readChains(backup, wants)) {
      const { chain } = piece.want;
      if ('blocks' in piece) {
        found.set(chain, { height: piece.blocks.at(-1)!.height, timestamp: piece.blocks.at(-1)!.timestamp });
        continue;
      }
      found.get(chain)!.damage ??= piece.damage;
      // A record shows only where its round ends, so the time may lie in the first round above a gap.
      const stoppedAt = Math.max(piece.want.from, piece.damage.range!.from);
      const above = heldOf(chain).find(({ from }) => from > stoppedAt);
      if (above) aboveGaps.push({ ...piece.want, from: above.from });
    }
    wants = aboveGaps;
  }
  return found;
}

/** The time of the latest of these blocks, as `--to-time` takes it. Undefined: one of them cannot be read. */
export async function timeOfLatest(
  backup: Backup,
  places: readonly { chain: BackedChain; height: Height }[],
): Promise<string | undefined> {
  const headers = await headersAt(backup, places);
  const timeMs = headers.reduce((latest, header) => Math.max(latest, header?.timestamp ?? Infinity), 0);
  return Number.isFinite(timeMs) ? new Date(timeMs).toISOString() : undefined;
}

/** Among the lane's own segments. Each probe rules out the rest of a whole file. */
async function bisect(backup: Backup, chain: BackedChain, timeMs: number): Promise<AtTime> {
  let found: AtTime = { height: 0, timestamp: 0 };
  let left = within(heldOf(chain), 1, chain.blocks.filedTo);
  // The first probe takes the lowest file, which is all that a small lane has.
  for (let middle = 0; left.length > 0; middle = Math.ceil(((left[0]?.from ?? 0) + (left.at(-1)?.to ?? 0)) / 2)) {
    const { from, to } = within(left, middle, Infinity)[0]!;
    for await (const piece of readChains(backup, [{ chain, from, to }])) {
      const blocks = 'blocks' in piece ? piece.blocks : [];
      const last = blocks.findLast(({ timestamp }) => timestamp <= timeMs);
      if (last) found = { height: last.height, timestamp: last.timestamp };
      if ('damage' in piece)
        left = [...within(left, 0, from - 1), ...within(left, piece.damage.range!.to + 1, Infinity)];
      else if (last === undefined) left = within(left, 0, from - 1);
      else left = last === blocks.at(-1) ? within(left, last.height + 1, Infinity) : [];
      break;
    }
  }
  return found;
}

export interface KeyWindow {
  /** No block below it belongs to the window. Undefined: the window may reach below `lowest`. */
  from: Height | undefined;
  /** Every block from here up to the window's last can be read, as far as the search has looked. */
  lowest: Height;
}

class WindowSearch {
  readonly result: KeyWindow;
  isDone = false;
  /** The lowest block that is known to belong to the window. */
  from: Height;
  private keyed = 0;
  /** The timestamps of the blocks `to` and `from`. */
  private headMs = 0;
  private fromMs = 0;
  private readonly limits: KeyLimits | undefined;

  constructor(
    readonly chain: BackedChain,
    private readonly to: Height,
  ) {
    const settings = parseConfiguration(chain.note?.config ?? '')?.settings;
    this.limits = settings && workingSettings(settings, {});
    this.from = to + 1;
    this.result = { from: undefined, lowest: rangeAt(heldOf(chain), to)?.from ?? to + 1 };
    this.isDone = this.limits === undefined || this.result.lowest > to;
  }

  /** Of the blocks just below `from`. */
  take(timestamps: number[], keys: number[]): void {
    for (let at = keys.length - 1; at >= 0 && !this.isDone; at--) {
      if (this.from > this.to) this.headMs = timestamps[at]!;
      else this.isDone = this.excludesNextBlock(timestamps[at]!);
      if (this.isDone) break;
      this.from--;
      this.fromMs = timestamps[at]!;
      this.keyed += keys[at]!;
    }
    // The next block may be unreadable, but it is no newer than block `from`.
    if (this.isDone || this.excludesNextBlock(this.fromMs)) this.result.from = this.from;
    this.isDone = this.result.from !== undefined || this.from <= this.result.lowest;
  }

  private excludesNextBlock(timestamp: number): boolean {
    const isOlderThan = (ageMs: number): boolean => timestamp < this.headMs - ageMs;
    return evictionCause(this.limits!, { newerKeys: this.keyed, isOlderThan }) !== undefined;
  }
}

/** The window of block `to` in each chain. It reads the blocks of the windows, backwards in growing steps. */
export async function keyWindows(
  backup: Backup,
  ends: readonly { chain: BackedChain; to: Height }[],
): Promise<KeyWindow[]> {
  const searches = ends.map(({ chain, to }) => new WindowSearch(chain, to));
  for (let step = FIRST_STEP; ; step *= 4) {
    const open = searches.filter(({ isDone }) => !isDone);
    if (open.length === 0) return searches.map(({ result }) => result);
    step = Math.min(step, Math.max(FIRST_STEP, Math.floor(WINDOW_BLOCKS / open.length)));
    const wants = open.map((search) => ({
      search,
      chain: search.chain,
      from: Math.max(search.result.lowest, search.from - step),
      to: search.from - 1,
      timestamps: [] as number[],
      keys: [] as number[],
    }));
    for await (const piece of readChains(backup, wants)) {
      const { want } = piece;
      if ('damage' in piece) {
        want.search.result.lowest = Math.min(piece.damage.range!.to, want.to) + 1;
        want.keys.length = 0;
        continue;
      }
      for (const { timestamp, data } of piece.blocks) {
        want.timestamps.push(timestamp);
        want.keys.push(keyNamesOf(data).length);
      }
    }
    for (const { search, timestamps, keys } of wants) search.take(timestamps, keys);
  }
}
