// Turns the pages of a bucket into the ordered listing that BackupTarget promises. S3-compatible services differ: some
// list in another order, and then `start-after` may skip names. So a listing is read completely and sorted here, until
// the bucket has shown that it does both correctly (docs/LIMITS.md).
import { targetFailed, type BackupTarget, type ListedFile } from './target.js';

/** Fewer names may be in order by chance. */
const MIN_ORDERED_NAMES = 16;
/** A listing with this many names in order is streamed before it is complete, which bounds its memory. */
const MAX_BUFFERED_NAMES = 50_000;
/** S3 returns empty pages while it skips deleted versions, about 1,000 of them for each page. */
const MAX_PAGES_WITHOUT_PROGRESS = 1000;

interface ListingPage {
  files: ListedFile[];
  /** Undefined on the last page. */
  token: string | undefined;
}

export type ReadPage = (request: { prefix: string; after?: string; token?: string }) => Promise<ListingPage>;

/** What one bucket has shown. It outlives a target, because a running writer opens its target for each round. */
export class ListingEvidence {
  /** Once a listing was out of order, the bucket is never trusted again. */
  isUnordered = false;
  /** Storj orders a listing only if its prefix does not end in a slash, so the two kinds are proven separately. */
  private readonly ofFolders = { order: false, startAfter: false };
  private readonly ofOthers = { order: false, startAfter: false };

  provenFor(prefix: string): { order: boolean; startAfter: boolean } {
    if (this.isUnordered) return { order: false, startAfter: false };
    return prefix === '' || prefix.endsWith('/') ? this.ofFolders : this.ofOthers;
  }
}

export function orderedListing(target: string, readPage: ReadPage, evidence: ListingEvidence): BackupTarget['list'] {
  return async function* list(prefix, after = ''): AsyncGenerator<ListedFile> {
    const proven = evidence.provenFor(prefix);
    const request = after !== '' && proven.startAfter ? { prefix, after } : { prefix };
    let mayProbe = after !== '' && !proven.startAfter;
    let buffered: ListedFile[] = [];
    let isStreaming = proven.order;
    let hasYielded = false;
    let previous = '';
    let isInOrder = true;
    const requireProgress = progressCheck(target);
    let page = await readPage(request);
    for (let pages = 1; ; pages++) {
      for (const file of page.files) {
        isInOrder &&= file.name >= previous;
        if (file.name !== previous) buffered.push(file);
        previous = file.name;
      }
      if (!isInOrder) {
        evidence.isUnordered = true;
        if (hasYielded) throw targetFailed(target, 'read', 'the server has stopped listing names in order');
        if ('after' in request) return yield* list(prefix, after);
        isStreaming = false;
      }
      const isEvidence = !evidence.isUnordered && buffered.length >= MIN_ORDERED_NAMES;
      const isLast = page.token === undefined;
      if (isEvidence && (buffered.length >= MAX_BUFFERED_NAMES || (isLast && pages > 1)))
        proven.order = isStreaming = true;
      if (isEvidence && mayProbe) {
        mayProbe = false;
        proven.startAfter ||= await honoursStartAfter(readPage, prefix, buffered);
        if (proven.startAfter && !isLast) return yield* list(prefix, after);
      }
      if (isStreaming || isLast) {
        const wanted = (isInOrder ? buffered : sortedOnce(buffered)).filter(({ name }) => name > after);
        buffered = [];
        hasYielded ||= wanted.length > 0;
        yield* wanted;
      }
      if (page.token === undefined) return;
      requireProgress(page);
      page = await readPage({ ...request, token: page.token });
    }
  };
}

/** Returns a function for each page but the last, which throws if the server lists in a circle. */
function progressCheck(target: string): (page: ListingPage) => void {
  const lastNames = new Set<string>();
  const tokens = new Set<string | undefined>();
  return ({ files, token }) => {
    const lastName = files.at(-1)?.name;
    if (lastName !== undefined && !lastNames.has(lastName)) {
      lastNames.add(lastName);
      tokens.clear();
    }
    if (tokens.has(token) || tokens.size >= MAX_PAGES_WITHOUT_PROGRESS)
      throw targetFailed(target, 'read', 'the server keeps continuing a listing without listing new names');
    tokens.add(token);
  };
}

/** Asks for what follows a name that does not exist, as the readers do, and expects the names that were just listed. */
async function honoursStartAfter(readPage: ReadPage, prefix: string, listed: readonly ListedFile[]): Promise<boolean> {
  const after = `${listed[listed.length >> 1]!.name}0`;
  const namesIn = (files: readonly ListedFile[]): string[] => files.flatMap(({ name }) => (name > after ? name : []));
  // A server may reject the parameter. The listing then continues without it.
  const page = await readPage({ prefix, after }).catch(() => undefined);
  const shown = namesIn(page?.files ?? []);
  const expected = namesIn(listed).slice(0, page?.token === undefined ? undefined : shown.length);
  return expected.length > 0 && expected.every((name, at) => name === shown[at]);
}

function sortedOnce(files: readonly ListedFile[]): ListedFile[] {
  return [...new Map(files.map((file) => [file.name, file])).values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
