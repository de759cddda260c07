// Adds the damaged, superseded and set-aside entries of the nodes to the lines of a bundle, so that the versions of a
// block can be compared without the nodes. What cannot be read is left out, and a reader then reports it as unknown.
import type { MatrixOptions } from '../../core/inspect/stream/matrix.js';
import { bounded } from '../../core/nodes/ask-all.js';
import type { NodeProbe } from '../../core/nodes/node-probe.js';
import type { CopyPlace, KeptCopy, OrphansRead } from '../../core/ports/ports.js';
import { LIMITS, type BundleLine } from './format.js';

type KeptOptions = MatrixOptions & { payloads: boolean };

const MAX_ORPHANS = 1000;
/** The time to move 32 MiB, on top of the node timeout. */
const TRANSFER_MS = 1000;
/** As base64, this is half of the longest line that a reader accepts. */
const MAX_LINE_PAYLOAD_BYTES = (LIMITS.lineBytes * 3) / 8;

export class KeptCopies {
  private constructor(
    private readonly options: KeptOptions,
    /** By the position of the node. Undefined once a node has failed to respond. */
    private readonly listings: (OrphansRead | undefined)[],
  ) {}

  static async open(options: KeptOptions, probes: readonly NodeProbe[]): Promise<KeptCopies> {
    const { nodes, limitMs, clock } = options;
    const listings = nodes.map(async (node, at) => {
      if (probes[at]?.reply.outcome !== 'accepted' || node.readOrphans === undefined) return undefined;
      const reply = await bounded(node.readOrphans(MAX_ORPHANS, limitMs), limitMs + TRANSFER_MS, clock);
      return reply.outcome === 'accepted' ? reply.value : undefined;
    });
    return new KeptCopies(options, await Promise.all(listings));
  }

  /** `lines` have consecutive, ascending heights. */
  async addTo(lines: readonly BundleLine[]): Promise<void> {
    const { nodes, limitMs, clock } = this.options;
    const range = { from: lines[0]!.height, to: lines.at(-1)!.height };
    for (const [at, node] of nodes.entries())
      for (const place of this.placesOf(at, lines)) {
        const reply =
          node.readCopies && (await bounded(node.readCopies(place, range, limitMs), limitMs + TRANSFER_MS, clock));
        if (reply?.outcome !== 'accepted') {
          this.listings[at] = undefined;
          break;
        }
        for (const copy of reply.value) {
          const line = lines[(place === 'superseded' ? copy.height! : Number.parseInt(copy.id)) - range.from];
          if (line && (place !== 'stream' || line.damaged.some(([holder, id]) => holder === at && id === copy.id)))
            this.add(line, at, place, copy);
        }
      }
  }

  private placesOf(node: number, lines: readonly BundleLine[]): CopyPlace[] {
    const listing = this.listings[node];
    if (listing === undefined) return [];
    const overlaps = (from: number | null = null, to: number | null = null): boolean =>
      from !== null && to !== null && from <= lines.at(-1)!.height && to >= lines[0]!.height;
    const places: CopyPlace[] = [];
    if (lines.some(({ damaged }) => damaged.some(([holder]) => holder === node))) places.push('stream');
    if (listing.superseded.some(({ height }) => overlaps(height, height))) places.push('superseded');
    if (overlaps(listing.setAside?.from, listing.setAside?.to)) places.push('set-aside');
    return places;
  }

  private add(line: BundleLine, node: number, place: CopyPlace, { data, ...entry }: KeptCopy): void {
    const kept = (line.kept ??= []);
    const isInLine = entry.damage === '' && line.blocks.some(({ hash }) => hash === entry.hash);
    const bytes = kept.reduce((sum, one) => sum + (one.data === undefined ? 0 : one.size), entry.size);
    const hasData = data !== undefined && this.options.payloads && !isInLine && bytes <= MAX_LINE_PAYLOAD_BYTES;
    for (const name of ['hash', 'parent', 'owner', 'supersededBy'] as const)
      entry[name] = entry[name].slice(0, LIMITS.fieldChars);
    kept.push({ ...entry, node, place, data: hasData ? Buffer.from(data).toString('base64') : undefined });
  }
}
