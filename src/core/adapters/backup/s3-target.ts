// A backup in a bucket of S3, or of a server that speaks its protocol. Endpoint, region and credentials come from the
// SDK's usual places (AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID, profiles, roles), never from the command line.
import { GetObjectCommand, PutObjectCommand, S3Client, paginateListObjectsV2 } from '@aws-sdk/client-s3';
import { targetFailed, type BackupTarget } from './target.js';

const CONNECT_MS = 10_000;
/** The longest silence of an open connection. */
const SILENCE_MS = 30_000;

/** `name` is `s3://BUCKET[/PREFIX]`. */
export function openS3Target(name: string, abortSignal: AbortSignal): BackupTarget {
  const [Bucket, ...path] = name.slice('s3://'.length).split('/').filter(Boolean);
  const base = path.map((part) => `${part}/`).join('');
  const { env } = process;
  // The SDK would print a notice about Node 20 between this program's own lines.
  env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';
  const ownServer = Boolean(env['AWS_ENDPOINT_URL'] || env['AWS_ENDPOINT_URL_S3']);
  const client = new S3Client({
    // Other servers seldom have a host name for each bucket, a region, or Amazon's newer checksums.
    ...(ownServer && {
      forcePathStyle: true,
      region: env['AWS_REGION'] || 'us-east-1',
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    }),
    requestHandler: { connectionTimeout: CONNECT_MS, socketTimeout: SILENCE_MS },
  });
  const failure = (doing: 'read' | 'written', error: unknown): unknown =>
    abortSignal.aborted ? abortSignal.reason : targetFailed(name, doing, error);
  return {
    name,
    async *list(prefix, after) {
      const asked = { Bucket, Prefix: base + prefix, ...(after !== undefined && { StartAfter: base + after }) };
      try {
        for await (const page of paginateListObjectsV2({ client }, asked, { abortSignal }))
          for (const { Key = '', Size = 0 } of page.Contents ?? []) yield { name: Key.slice(base.length), bytes: Size };
      } catch (error) {
        throw failure('read', error);
      }
    },
    async read(file) {
      try {
        const { Body } = await client.send(new GetObjectCommand({ Bucket, Key: base + file }), { abortSignal });
        return Buffer.from(await Body!.transformToByteArray());
      } catch (error) {
        throw failure('read', error);
      }
    },
    async write(file, Body) {
      try {
        await client.send(new PutObjectCommand({ Bucket, Key: base + file, Body }), { abortSignal });
      } catch (error) {
        throw failure('written', error);
      }
    },
    close: () => client.destroy(),
  };
}
