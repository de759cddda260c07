// A backup in a bucket of S3, or of a server that speaks its protocol. Endpoint, region and credentials come from the
// SDK's usual places (s3-settings.ts), never from the command line.
import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  InvalidObjectState,
  ListObjectsV2Command,
  NoSuchKey,
  PutObjectCommand,
  S3Client,
  type ListObjectsV2Output,
} from '@aws-sdk/client-s3';
import { SeqError } from '../../core/errors/errors.js';
import type { Clock } from '../../core/ports/ports.js';
import { TLS_CAUSES } from '../../core/net/tls-causes.js';
import { sleep } from '../../core/base/pause.js';
import { CONNECTIONS, s3Settings } from './s3-settings.js';
import { ListingEvidence, orderedListing, type ReadPage } from '../../core/backup/ordered-listing.js';
import { fileArchived, targetFailed, type BackupTarget, type Doing } from '../../core/backup/target.js';

/** The SDK gives up after three attempts within a second. These pauses follow, about a minute together. */
const PAUSES_MS = [250, 500, 1000, 2000, 4000, 8000, 15_000, 15_000, 15_000];

/** S3 answers these with status 400. */
const EXPIRED_CREDENTIALS = new Set([
  'ExpiredToken',
  'InvalidToken',
  'TokenRefreshRequired',
  'CredentialsProviderError',
]);

interface Failure {
  name?: string;
  code?: string;
  $metadata?: { httpStatusCode?: number };
}

/** `hasAnswered`: a server that has never answered is more likely a wrong address than a passing fault. */
function mayPass({ name, code, $metadata }: Failure, hasAnswered: boolean): boolean {
  const status = $metadata?.httpStatusCode ?? 0;
  if (status >= 300) return (status >= 500 && status !== 501) || status === 429 || name === 'RequestTimeout';
  return hasAnswered || code === 'ECONNRESET';
}

/** Rotated keys or a rotated certificate authority could explain the failure. */
function maySuggestRotation({ name = '', code = '', $metadata }: Failure): boolean {
  const status = $metadata?.httpStatusCode;
  return status === 401 || status === 403 || EXPIRED_CREDENTIALS.has(name) || code in TLS_CAUSES;
}

/** A proxy or a console may answer every request with status 200 and a page, which the SDK takes for a success. */
const NOT_S3 = 'the response is not from an S3 server; the endpoint may be a proxy or a web page';

/** The SDK reads any other document as an empty listing. */
function isListing({ Name, IsTruncated, KeyCount, Contents }: ListObjectsV2Output): boolean {
  return [Name, IsTruncated, KeyCount, Contents].some((field) => field !== undefined);
}

/** Some servers give every object this type, but no file of a backup begins with a tag. */
function isWebPage(contentType: string | undefined, bytes: Buffer): boolean {
  return contentType?.startsWith('text/html') === true && /^\s*</.test(bytes.toString('utf8', 0, 256));
}

const evidenceByBucket = new Map<string, ListingEvidence>();

function evidenceOf(bucket: string): ListingEvidence {
  return evidenceByBucket.getOrInsertComputed(bucket, () => new ListingEvidence());
}

/** `name` is `s3://BUCKET[/PREFIX]`. */
export async function openS3Target(name: string, abortSignal: AbortSignal, clock: Clock): Promise<BackupTarget> {
  const [Bucket, ...path] = name.slice('s3://'.length).split('/').filter(Boolean);
  const base = path.map((part) => `${part}/`).join('');
  const settings = await s3Settings(abortSignal).catch((error: unknown) =>
    Promise.reject(targetFailed(name, 'read', error)),
  );
  let client = new S3Client(settings.client);
  /** The client before the last reload. It may still have requests under way. */
  let previous: S3Client | undefined;
  let reloading: Promise<void> | undefined;
  // Each socket listens to it.
  setMaxListeners(0, abortSignal);
  let hasAnswered = false;
  /** Once one request has given up, those that were under way beside it do not wait any longer. */
  let givenUp = 0;

  /** Reads keys and authorities again. Requests that fail together share one reload. */
  async function reload(failed: S3Client): Promise<void> {
    if (failed !== client) return;
    await (reloading ??= s3Settings(abortSignal)
      .then((current) => {
        previous?.destroy();
        previous = client;
        client = new S3Client(current.client);
      })
      .catch(() => undefined)
      .finally(() => (reloading = undefined)));
  }

  async function ask<Answer>(doing: Doing, request: () => Promise<Answer>): Promise<Answer> {
    const givenUpBefore = givenUp;
    let hasReloaded = false;
    for (let attempt = 0; ; attempt++) {
      const used = client;
      try {
        abortSignal.throwIfAborted();
        const answer = await request();
        hasAnswered = true;
        return answer;
      } catch (error) {
        abortSignal.throwIfAborted();
        if (error instanceof SeqError) throw error;
        const failure = error as Failure;
        if (!hasReloaded && maySuggestRotation(failure)) {
          hasReloaded = true;
          await reload(used);
          continue;
        }
        // The SDK's attempts end with the headers of an answer, so they do not cover a body that is cut.
        const isUsedUp = settings.hasAttempts && failure.$metadata !== undefined;
        const pauseMs = PAUSES_MS[attempt];
        if (pauseMs === undefined || isUsedUp || givenUp > givenUpBefore || !mayPass(failure, hasAnswered)) {
          givenUp++;
          throw targetFailed(name, doing, error);
        }
        await sleep({ clock, signal: abortSignal }, pauseMs);
      }
    }
  }

  async function get(file: string): Promise<Buffer | undefined> {
    try {
      const { Body, ContentType } = await client.send(new GetObjectCommand({ Bucket, Key: base + file }));
      const { buffer, byteOffset, byteLength } = await Body!.transformToByteArray();
      const bytes = Buffer.from(buffer, byteOffset, byteLength);
      if (isWebPage(ContentType, bytes)) throw new Error(NOT_S3);
      return bytes;
    } catch (error) {
      if (error instanceof NoSuchKey) return undefined;
      throw error instanceof InvalidObjectState ? fileArchived(name, file, error) : error;
    }
  }

  const readPage: ReadPage = async ({ prefix, after, token }) => {
    const StartAfter = after === undefined ? undefined : base + after;
    const asked = { Bucket, Prefix: base + prefix, StartAfter, ContinuationToken: token };
    const page = await ask('read', async () => {
      const answer = await client.send(new ListObjectsV2Command(asked));
      if (!isListing(answer)) throw new Error(NOT_S3);
      if (answer.IsTruncated && !answer.NextContinuationToken)
        throw targetFailed(name, 'read', 'the server truncated a listing, and gave no continuation token');
      return answer;
    });
    const files = (page.Contents ?? []).map(({ Key = '', Size = 0 }) => ({
      name: Key.slice(base.length),
      bytes: Size,
    }));
    // Some servers send a token with the last page too.
    return { files, token: page.IsTruncated === false ? undefined : page.NextContinuationToken || undefined };
  };

  return {
    name,
    atOnce: CONNECTIONS,
    list: orderedListing(name, readPage, evidenceOf(name)),
    read: (file) => ask('read', () => get(file)),
    async write(file, Body) {
      const ContentMD5 = settings.needsMd5 ? createHash('md5').update(Body).digest('base64') : undefined;
      const object = { Bucket, Key: base + file, Body, ContentMD5 };
      await ask('written', async () => {
        const { ETag } = await client.send(new PutObjectCommand(object));
        // Stores are trimmed on the word of this answer. Without the ETag of an S3 server, the file is read back.
        if (ETag === undefined && !(await get(file))?.equals(Body)) throw new Error(NOT_S3);
      });
    },
    async remove(file) {
      await ask('pruned', () => client.send(new DeleteObjectCommand({ Bucket, Key: base + file })));
    },
    close() {
      previous?.destroy();
      client.destroy();
    },
  };
}
