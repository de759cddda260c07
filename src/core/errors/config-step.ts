// The next step that changes a setting of a Redis server, in a form that works on that server. Pure.
import { advice, redisAdmin, type NextStep } from './steps.js';

/** `missing`: CONFIG is renamed or disabled, as on a managed service. `denied`: the ACL of seq's user forbids it. */
export type ConfigBlock = 'missing' | 'denied';

/** The adapter adds this field to a server's INFO, with a `ConfigBlock`, where a step may need CONFIG SET. */
export const CONFIG_BLOCK_FIELD = 'config_block';

type Info = Readonly<Record<string, string>>;

export const EVICTION_CAVEAT = 'if another application relies on eviction there, give this node a server of its own';

/** Whether an inspection shows a fault that CONFIG SET would fix. */
export function needsConfigChange(info: Info): boolean {
  return (info['maxmemory_policy'] ?? 'noeviction') !== 'noeviction' || info['write_refusal'] === 'NOREPLICAS';
}

export function configStep({ url, info }: { url: string; info: Info }, setting: string, value: string): NextStep {
  const block = info[CONFIG_BLOCK_FIELD];
  const byHand = `set ${setting} to ${value} in the parameters of your managed Redis service, or in redis.conf`;
  if (block === 'missing') return advice(`CONFIG is disabled on the server, so ${byHand}`);
  const step = redisAdmin(url, 'config', 'set', setting, value);
  return block === 'denied' ? { ...step, denial: `this Redis user may not run CONFIG SET, so ${byHand}` } : step;
}
