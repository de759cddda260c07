// A power cut empties the nodes, and the provisioning script runs `seq cluster init` again. Condition 9.
import { clusterIdOf } from '../../src/core/format/chain/generation.js';
import { provisioningOf } from './commands.js';
import { nameOf, type Ledger } from './ledger.js';
import { statusOf } from './operator.js';
import { Failure, type Service, type Site } from './site.js';
import { pick, type MistakenInit } from './story.js';

/** A sequencer has reported, or has become the leader of a new cluster, within this time. */
const SETTLE_MS = 4000;

/** Ends where the operator takes over. */
export async function initByMistake(site: Site, ledger: Ledger, event: MistakenInit): Promise<void> {
  // Every follower has copied a block by then, so each store has a chain to report.
  await site.stage.sleep(1000);
  const old = site.services.filter((service) => service.running && lanesOf(site, service).length > 0);
  const chosen = pick(old, event.at)!;
  const lane = lanesOf(site, chosen)[0]!;
  const [cluster] = await clustersIn(site, lane);
  const isReplaced = async () => (await clustersIn(site, lane)).some((id) => id !== cluster);
  const enabled = site.services.filter(({ state }) => state === 'enabled');

  site.note(event.arePaused ? '# every sequencer is paused' : '# every sequencer loses power');
  for (const service of enabled)
    if (event.arePaused && service.running) service.running.signal('SIGSTOP');
    else await site.end(service, 'SIGKILL');
  await emptyNodes(site);
  (await ledger.review())();
  await bringBack(site, { none: [], one: [chosen], all: enabled }[event.early]);
  await provision(site);
  if (event.early !== 'none' && (await isReplaced()))
    throw new Failure(9, 'cluster init succeeds although a store with a chain has returned');
  site.tally.push(`mistaken inits ${(await isReplaced()) ? 'create a cluster' : 'change nothing'}`);

  const fresh = event.freshDisk === 'none' ? [] : [await site.add(chosen.duty)];
  if (event.freshDisk === 'first') await bringBack(site, fresh);
  const hasTwoChains = event.freshDisk === 'first' && (await isReplaced()) && (await commits(site, fresh[0]!, lane));
  await bringBack(site, enabled);
  if (hasTwoChains) return returnToEarlierChain(site, fresh[0]!, lane);
  if (event.freshDisk === 'last') await bringBack(site, fresh);
  // The ledger notices a receipt from a second chain.
  await ledger.repeat(lane, 0);
  await ledger.submit(lane, 0);
}

/** The script stops at its first error. */
async function provision(site: Site): Promise<void> {
  const lanes = site.lanes.filter((lane) => !site.deployment.ownLanes.includes(lane));
  for (const words of provisioningOf({ ...site.deployment, lanes })) if ((await site.type(words)).exit !== 0) return;
}

/** Only a person can choose a chain, so `seq status` refers to docs/RECOVERY.md for these steps. */
async function returnToEarlierChain(site: Site, fresh: Service, lane: string): Promise<void> {
  const { code, says, text } = await site.type(statusOf(lane));
  if (!text.includes('two chains exist')) throw new Failure(9, `status hides a second chain, at ${code}`, says);
  await site.end(fresh, 'SIGTERM');
  await bringBack(site, [fresh]);
  if (!(await commits(site, fresh, lane)))
    throw new Failure(9, 'a report stops a cluster that has committed', nameOf(lane));
  site.tally.push('second chains are reported, and given up');
  site.note(`# every sequencer gets SIGTERM, and the store of ${fresh.id} is archived`);
  for (const service of site.services) await site.end(service, 'SIGTERM');
  fresh.dir = site.newDir(fresh.id);
  await emptyNodes(site);
}

async function emptyNodes(site: Site): Promise<void> {
  site.note('# the nodes restart empty');
  for (const name of site.servers.keys()) await site.killServer(name);
  for (const name of site.servers.keys()) await site.startServer(name);
}

async function bringBack(site: Site, services: readonly Service[]): Promise<void> {
  for (const service of services) {
    if (service.running) site.note(`# ${service.id} continues`);
    service.running?.signal('SIGCONT');
    site.start(service);
  }
  await site.stage.sleep(SETTLE_MS);
}

/** The item is not in the ledger, because its chain will be given up. */
async function commits({ stage }: Site, { address }: Service, lane: string): Promise<boolean> {
  return (await stage.submit(address, lane, { key: `second-${stage.now()}`, data: Buffer.from('x') })) !== undefined;
}

function lanesOf(site: Site, service: Service): string[] {
  return site.servedLanes().filter((lane) => site.runs(service, lane) && site.headOf(service, lane));
}

async function clustersIn(site: Site, lane: string): Promise<string[]> {
  return (await site.views(lane)).flatMap(({ cluster }) => clusterIdOf(cluster) || []);
}
