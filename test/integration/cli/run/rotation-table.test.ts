// @module-tag slow
// The rotation table of docs/SECURITY.md: each name, certificate and secret is replaced while `seq run`, `seq lock`,
// `seq watch` and a client go on.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { inOwnNetwork } from '../../../support/network/own-network.js';
import { CHANGES } from '../../../support/rotating/changes.js';
import { Site, URLS } from '../../../support/rotating/site.js';
import { eventually } from '../../../support/patience.js';

inOwnNetwork(import.meta.filename, 'rotation: every row of the table, in a network of its own', 1_200_000, () => {
  const site = new Site();
  beforeAll(() => site.start());
  afterAll(() => site.close());

  test('expiry: every certificate in use has a metric', () =>
    eventually(async () => {
      const { text } = await site.call(URLS[0]!, '/metrics');
      const uses = new Set(text.match(/(?<=^seq_certificate_expiry_timestamp_seconds.*use=")[^"]+/gm));
      expect([...uses].sort()).toEqual([
        'backup',
        'http',
        'http-ca',
        'http-client-ca',
        'node',
        'node-client',
        'sentinel',
      ]);
    }));

  test.each(Object.keys(CHANGES))('rotation: %s → all processes go on', async (name) => {
    await CHANGES[name]!(site);
    await site.expectWorking();
  });

  test('logs: an expiry is announced, and no secret is shown', () => {
    const lines = site.sequencers[0]!.lines();
    expect(lines).toContainEqual(expect.objectContaining({ code: 'CERTIFICATE_EXPIRED', use: 'node', source: 'r1' }));
    expect(lines).toContainEqual(expect.objectContaining({ event: 'dns', host: 'r1.test' }));
    expect(JSON.stringify(lines)).not.toContain('secret-');
  });
});
