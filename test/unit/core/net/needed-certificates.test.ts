// Which certificates of a sequencer's own chain file are watched for their expiry.
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { certificatesIn, neededCertificates } from '../../../../src/core/net/certificates.js';
import { Authority } from '../../../support/rotating/pki.js';
import { newHome } from '../../../support/spawn-seq.js';

const home = newHome();
const oldRoot = new Authority(home);
const root = new Authority(home);
const cross = oldRoot.crossSign(root, 1);
const renewed = oldRoot.crossSign(root, 100);
const leaf = root.issue('leaf', 'IP:127.0.0.1').cert;

test.each<[string, file: string, ca: string | undefined, needed: string]>([
  ['a cross-certificate of a trusted root', leaf + cross, root.pem, leaf],
  ['both roots are trusted', leaf + cross, oldRoot.pem + root.pem, leaf],
  ['only the old root is trusted', leaf + cross, oldRoot.pem, leaf + cross],
  ['no root is known', leaf + cross, undefined, leaf + cross],
  ['only the CA file has the renewed intermediate', leaf + cross, oldRoot.pem + renewed, leaf + cross],
  ['the old copy of a renewed intermediate', leaf + cross + renewed, oldRoot.pem, leaf + renewed],
  ['the trusted root itself', leaf + root.pem, root.pem, leaf + root.pem],
  ['an unrelated certificate', leaf + rootCertificates[0]!, root.pem, leaf],
])('%s', (_, file, ca, needed) => {
  expect(neededCertificates(file, ca).map(String)).toEqual(certificatesIn(needed).map(String));
});
