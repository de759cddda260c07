// "A cluster under systemd" of docs/DEPLOYING.md, as printed, on two hosts with a real systemd. They share a private
// network namespace, whose loopback interface has the page's addresses, the Redis servers and an S3 server.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { blockWith } from '../support/manual/guide-blocks.js';
import { bucketVariables, weed } from '../support/servers/s3-server.js';
import { mayBoot, SystemdHost } from '../support/network/systemd-host.js';

const PASSWORD = 'a-password-of-the-test';
const S3_PORT = 8333;
const S3_VARIABLES = Object.entries({ ...bucketVariables(S3_PORT), AWS_REGION: 'us-east-1' });
const EXPORT_S3_VARIABLES = 'set -a; . /etc/seq/s3.env';
const POLL = { interval: 2000 };

/** The page assumes a disk of 100 GiB. systemd puts the store below /var/lib/private. */
const FILES = `
mount --mkdir -t tmpfs -o size=100G,mode=0700 tmpfs /var/lib/private
umask 077
mkdir /etc/seq
echo ${PASSWORD} > /etc/seq/redis-password
echo a-token-of-the-test > /etc/seq/token
printf '%s=%s\\n' ${S3_VARIABLES.flat().join(' ')} > /etc/seq/s3.env`;

const SERVERS = `
for n in 1 2 3 11 12; do ip addr add 10.0.0.$n/32 dev lo; done
for n in 1 2 3; do
  echo requirepass ${PASSWORD} |
    redis-server - --bind 10.0.0.$n --dir $(mktemp -d) --maxmemory-policy noeviction --appendonly yes --daemonize yes
done
${EXPORT_S3_VARIABLES}
cd $(mktemp -d)
${weed} server -ip=127.0.0.1 -ip.bind=127.0.0.1 -dir=. -master.volumeSizeLimitMB=256 -master.telemetry=false \\
  -s3 -s3.port=${S3_PORT} > log 2>&1 &
curl -fsS --retry 90 --retry-delay 1 --retry-all-errors --aws-sigv4 aws:amz:us-east-1:s3 \\
  --user $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY -X PUT $AWS_ENDPOINT_URL/backups`;

const printed = (text: string): string => blockWith('docs/DEPLOYING.md', text).body;

describe.skipIf(!mayBoot || weed === null)('DEPLOYING: a cluster under systemd', () => {
  let a: SystemdHost;
  let b: SystemdHost;

  beforeAll(async () => {
    a = new SystemdHost('seq-a');
    await a.booted();
    b = new SystemdHost('seq-b', a);
    await b.booted();
    for (const host of [a, b]) await host.run(FILES);
    await a.run(SERVERS);
  });
  afterAll(() => Promise.all([a?.close(), b?.close()]));

  test('the printed steps → a standby, and a limit on each store', async () => {
    for (const host of [a, b]) await host.run(printed('backupKeep=all'));
    await a.run(printed('seq cluster init'));
    await a.run(printed('EnvironmentFile'));
    await b.run(printed('EnvironmentFile').replace('10.0.0.11', '10.0.0.12'));
    const output = await b.run(printed('first item'));
    expect(output).toContain('SEQUENCED');
    expect(output.match(/--keep 75GiB limits the store/g)).toHaveLength(2);
  });

  test('the backup → it gets the item, and status shows it beside both stores', async () => {
    const read = `${EXPORT_S3_VARIABLES}; seq stream tail --items --from 1 --offline --backup s3://backups/seq`;
    await expect.poll(() => b.run(read), { interval: 10_000 }).toContain('first item');
    await expect.poll(() => b.run('seq status -o table'), POLL).toMatch(/stores seq-a, seq-b; backup: blocks 1 to/);
  });

  test('the leader is killed → items commit again, and systemd brings the sequencer back', async () => {
    await a.run('systemctl kill --kill-whom=main -s SIGKILL seq-prod');
    expect(await b.run('echo second | seq submit')).toContain('SEQUENCED');
    await b.run('seq wait --for healthy --timeout 1m');
    expect(await a.run('systemctl show seq-prod --value -p NRestarts')).toBe('1\n');
  });
});
