// One S3 bucket in memory, behind TLS. Unlike a real server's, its certificate and its access keys change at once. It
// checks the id of a key, and not the signature.
import { createServer, type Server } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { KeyPair } from './pki.js';

export class Bucket {
  readonly keyIds = new Set<string>();
  readonly objects = new Map<string, Buffer>();
  writes = 0;
  private readonly server: Server;

  constructor(port: number, pair: KeyPair) {
    this.server = createServer(pair, (request, response) => {
      const url = new URL(request.url!, 'https://bucket');
      const keyId = /Credential=([^/]+)/.exec(request.headers.authorization ?? '')?.[1] ?? '';
      buffer(request).then(
        (body) => {
          const [status, answer] = this.keyIds.has(keyId)
            ? this.answer(request.method!, url, body)
            : failure(403, 'InvalidAccessKeyId');
          response.writeHead(status, { etag: '"0"' }).end(answer);
        },
        () => undefined,
      );
    }).listen(port, '127.0.0.1');
  }

  useCertificate(pair: KeyPair): void {
    this.server.setSecureContext(pair);
    this.server.closeAllConnections();
  }

  close(): void {
    this.server.close().closeAllConnections();
  }

  private answer(method: string, { pathname, searchParams }: URL, body: Buffer): [number, string | Buffer] {
    const key = decodeURIComponent(pathname.split('/').slice(2).join('/'));
    if (method === 'PUT') {
      this.objects.set(key, body);
      this.writes += 1;
      return [200, ''];
    }
    if (method === 'DELETE') return (this.objects.delete(key), [204, '']);
    if (key !== '') return this.objects.has(key) ? [200, this.objects.get(key)!] : failure(404, 'NoSuchKey');
    const rows = [...this.objects.keys()]
      .filter(
        (one) => one.startsWith(searchParams.get('prefix') ?? '') && one > (searchParams.get('start-after') ?? ''),
      )
      .sort()
      .map((one) => `<Contents><Key>${one}</Key><Size>${this.objects.get(one)!.length}</Size></Contents>`);
    return [200, `<ListBucketResult><IsTruncated>false</IsTruncated>${rows.join('')}</ListBucketResult>`];
  }
}

function failure(status: number, code: string): [number, string] {
  return [status, `<Error><Code>${code}</Code><Message>${code}</Message></Error>`];
}
