// The calls with which a sequencer reads its backup. They run in an I/O process, together with the S3 library.
import { systemClock } from '../../core/base/system-clock.js';
import type { BackupTarget, ListedFile } from '../../core/backup/target.js';
import type { CertificateSource } from '../../core/net/certificates.js';
import { folderTarget } from '../backup/folder-target.js';

const MAX_PAGE_FILES = 1000;
/** A slow listing returns short pages, so that it is not mistaken for one that hangs. */
const MAX_PAGE_MS = 200;

type ListArguments = Parameters<BackupTarget['list']>;

export interface BackupCalls {
  read(target: string, name: string): Promise<Buffer | undefined>;
  /** `start` is given for the first page of the listing `id`. */
  listPage(target: string, id: number, start?: ListArguments): Promise<{ files: ListedFile[]; isLast: boolean }>;
  closeListing(id: number): Promise<void>;
  s3Certificates(): Promise<CertificateSource[]>;
}

let opened: Promise<BackupTarget> | undefined;
const listings = new Map<number, AsyncIterator<ListedFile>>();

/** A sequencer has one target. */
function open(name: string): Promise<BackupTarget> {
  if (!name.startsWith('s3://')) return (opened ??= Promise.resolve(folderTarget(name)));
  return (opened ??= import('../backup/s3-target.js')
    .then(({ openS3Target }) => openS3Target(name, new AbortController().signal, systemClock))
    .catch((error: unknown) => {
      opened = undefined;
      throw error;
    }));
}

export const backupCalls: BackupCalls = {
  read: async (target, name) => (await open(target)).read(name),
  async listPage(target, id, start) {
    if (start) listings.set(id, (await open(target)).list(...start)[Symbol.asyncIterator]());
    const listing = listings.get(id);
    if (listing === undefined) throw new Error('the listing was interrupted');
    const files: ListedFile[] = [];
    const endAt = systemClock.now() + MAX_PAGE_MS;
    do {
      const next = await listing.next();
      if (next.done) return { files, isLast: true };
      files.push(next.value);
    } while (files.length < MAX_PAGE_FILES && systemClock.now() < endAt);
    return { files, isLast: false };
  },
  s3Certificates: async () => (await import('../backup/s3-settings.js')).s3Certificates(),
  async closeListing(id) {
    const listing = listings.get(id);
    listings.delete(id);
    await listing?.return?.();
  },
};
