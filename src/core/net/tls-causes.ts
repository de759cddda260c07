// The causes of failed TLS connections, each with the setting that fixes it. Waiting fixes none of these.

const AUTHORITY = 'its certificate is not signed by a trusted CA; set tls.ca (SEQ_TLS_CA) to the CA that signed it';
const CLIENT =
  'it requires a client certificate, or rejects this one; set tls.cert and tls.key (SEQ_TLS_CERT, SEQ_TLS_KEY)';
const PLAIN = 'it does not speak TLS on this port; use its TLS port, or use redis:// without TLS settings';
const TLS_ONLY = 'it speaks only TLS on this port; use rediss://';

/** In the codes and messages of OpenSSL and Node. */
const CERTIFICATE =
  /certificate|self[-_ ]signed|altname|CERT_|unable[_ ]to[_ ](verify|get)|UNKNOWN_CA|KEY_VALUES|HANDSHAKE_FAILURE/i;

export const TLS_CAUSES = {
  SELF_SIGNED_CERT_IN_CHAIN: AUTHORITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: AUTHORITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: `${AUTHORITY}, or make the server send its intermediate certificate`,
  UNABLE_TO_GET_ISSUER_CERT: AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: AUTHORITY,
  CERT_SIGNATURE_FAILURE: AUTHORITY,
  CERT_HAS_EXPIRED: "its certificate has expired; renew it on that server, or correct this machine's clock",
  CERT_NOT_YET_VALID:
    'its certificate is not valid yet; correct the clock of this machine, or of the machine that ' +
    'signed the certificate',
  ERR_TLS_CERT_ALTNAME_INVALID:
    'its certificate is for another name; use that name in the address, or set tls.serverName (SEQ_TLS_SERVER_NAME)',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: CLIENT,
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: CLIENT,
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: CLIENT,
  ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: CLIENT,
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'the client certificate has expired; renew tls.cert (SEQ_TLS_CERT)',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: CLIENT,
  ERR_OSSL_X509_KEY_VALUES_MISMATCH:
    'tls.key (SEQ_TLS_KEY) is not the key of tls.cert (SEQ_TLS_CERT); give a matching pair',
  ERR_SSL_WRONG_VERSION_NUMBER: PLAIN,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: PLAIN,
  // A Redis server reports neither mistake, so a second connection finds them (adapters/redis/tls-mismatch.ts).
  SERVER_WITHOUT_TLS: PLAIN,
  SERVER_REQUIRES_TLS: TLS_ONLY,
} as const;

export type TlsCode = keyof typeof TLS_CAUSES;

/** The sentence for the code of an error, with the code. Null for a code that is about no certificate. */
export function tlsCause(reported: string): string | null {
  // OpenSSL 3 has renamed these alerts. Heartbeats and `seq explain` know them by their documented names.
  const code = reported.replace('SSL/TLS_ALERT', 'SSLV3_ALERT');
  return code in TLS_CAUSES ? `${TLS_CAUSES[code as TlsCode]} (${code})` : null;
}

/**
 * True for the cause of a failed connection when the server is there, and the handshake with it failed. Presence
 * records and bundles of releases have a cause only as text. So this file reads it, for the code that `tlsCause` has
 * put there and never for the sentence.
 */
export function isTlsFailure(text: string): boolean {
  return Object.keys(TLS_CAUSES).some((code) => text.includes(`(${code})`));
}

/** What the server speaks, if the cause says that the connection was opened with the other protocol. */
export function mismatchedProtocol(text: string): 'tls' | 'plain' | undefined {
  const [, cause] = Object.entries(TLS_CAUSES).find(([code]) => text.includes(`(${code})`)) ?? [];
  if (cause === TLS_ONLY) return 'tls';
  return cause === PLAIN ? 'plain' : undefined;
}

/** A message of OpenSSL or Node that came without a code is read as well. */
export function isAboutCertificate(text: string): boolean {
  const code = Object.keys(TLS_CAUSES).find((one) => text.includes(`(${one})`));
  return CERTIFICATE.test(code ?? text);
}
