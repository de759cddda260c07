// The PromQL that the alerts and the dashboard share.
import { printable } from '../../core/text/printable.js';

/** If a scrape adds its own label `cluster`, Prometheus renames that of the sequencer to `exported_cluster`. */
export const CLUSTER = 'cluster, exported_cluster';
export const LANE = `${CLUSTER}, lane`;

/** Every escape of a JSON string is also one of PromQL. */
export function jobMatcher(job: string): string {
  return `job=${printable(JSON.stringify(job))}`;
}

/** Restores the sequencer's own label `cluster`. The sequencers of one cluster may have different scrape labels. */
export function withOwnCluster(series: string): string {
  return `label_replace(${series}, "cluster", "$1", "exported_cluster", "(.+)")`;
}

/** The sequencers that can use fewer nodes than another sequencer of their lane. `selector` is a list of matchers. */
export function cutOffSequencers(selector: string): string {
  const usableNodes = withOwnCluster(`sum without (node) (seq_node_admitted{${selector}})`);
  return `(${usableNodes} < on (cluster, lane) group_left () max by (cluster, lane) (${usableNodes}))`;
}

/** What such a sequencer reports is about its own network, and not about the cluster. */
export function unlessCutOff(series: string, selector: string): string {
  return `(${series}) unless on (instance) ${cutOffSequencers(selector)}`;
}
