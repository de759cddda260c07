// Describes a height's verdict in one sentence (docs/FUEL.md). Pure. It says "bytes differ", never "fork": the payload
// is not decoded, and one block signed twice differs too. Counts refer to the configured nodes. Nodes that did not
// answer are named.
import type { FuelBlock, FuelVerdict } from './classify.js';

export function describeFuel(v: FuelVerdict): string {
  return [main(v), ...extras(v)].filter((part) => part !== '').join('; ');
}

function main(v: FuelVerdict): string {
  const [best] = v.blocks;
  const at = `height ${v.height}`;
  const share = best === undefined ? `0 of ${v.n}` : `${best.nodes.length} of ${v.n}`;
  const differ = `the nodes hold different blocks (${list(v.blocks.map(blockText))})`;
  if (v.class === 'unknown') {
    if (v.n - v.silent.length < v.quorum)
      return `${at}: only ${v.n - v.silent.length} of ${v.n} nodes could be read, but ${v.quorum} are needed to decide`;
    return `${at}: ${v.blocks.length > 1 ? differ : `${share} hold it`}; the outcome depends on the unreachable nodes`;
  }
  if (v.class === 'unwinnable-conflict') {
    return best !== undefined && best.nodes.length >= v.quorum
      ? `${at}: ${differ}, and two of them are each on a quorum; an operator must choose one`
      : `${at}: ${differ}; none can reach ${v.quorum} of ${v.n} nodes, so block production is blocked ` +
          'until an operator chooses one';
  }
  if (v.class === 'winnable-conflict') {
    return (
      `${at}: ${differ}; ` +
      `${list(v.blocks.filter((block) => block.canWin).map((block) => short(block.digest)))} can still ` +
      `reach ${v.quorum} of ${v.n}`
    );
  }
  if (v.class === 'repairable')
    return `${at}: ${share} hold the block and ${v.quorum} are needed; it can still be copied to ${list(v.empty)}`;
  if (v.committed === true) {
    const orphans = v.blocks.slice(1);
    const shadow = orphans.filter((block) => block.epoch > (best?.epoch ?? 0n));
    if (v.class === 'shadowed')
      return (
        `${at} is committed on ${share} at epoch ${best?.epoch}, but a new fuel-core leader may prefer a ` +
        `different block with a higher epoch (${list(shadow.map(blockText))})`
      );
    return (
      `${at} is committed on ` +
      `${share}${orphans.length === 0 ? '' : `; there is also a different block (${list(orphans.map(blockText))})`}`
    );
  }
  if (v.class === 'trimmed') {
    return v.blocks.length === 0
      ? `${at} has been trimmed from the streams`
      : `${at}: ${share} still hold the block` +
          `${v.trimmed.length === 0 ? '' : `, ${list(v.trimmed)} may have trimmed it`}; it is no longer ` +
          'possible to tell whether it was committed';
  }
  return best === undefined ? `${at} is in no stream` : `${at}: ${share} hold the block, and the other nodes reject it`;
}

function extras(v: FuelVerdict): string[] {
  const only = v.index.filter((one) => one.is === 'only in the stream').map((one) => one.node);
  const phantom = v.index.filter((one) => one.is === 'only in the index').map((one) => one.node);
  return [
    ...v.duplicates.map(
      (one) =>
        `${one.node} holds ${one.entries} entries here, ${one.same ? 'with identical data' : 'with different data'}`,
    ),
    only.length === 0
      ? ''
      : `on ${list(only)} this height is missing from the height index, so a second block could be written there`,
    phantom.length === 0
      ? ''
      : `on ${list(phantom)} this height is in the height index but not in the stream, so writes are ` +
        'rejected with HEIGHT_EXISTS',
    v.silent.length === 0 || (v.class === 'unknown' && v.n - v.silent.length < v.quorum)
      ? ''
      : v.committed === null && v.class !== 'trimmed'
        ? `${list(v.silent)} did not respond, so the block may be committed`
        : `${list(v.silent)} did not respond`,
  ];
}

export function short(digest: string): string {
  return digest.slice(0, 12);
}

function blockText(block: FuelBlock): string {
  return `${short(block.digest)} on ${block.nodes.join(', ')} at epoch ${block.epoch}`;
}

/** `a`, `a and b`, `a, b and c`. */
function list(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}
