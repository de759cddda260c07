// The digest that confirms the plans of many lanes at once.
import { createHash } from 'node:crypto';

/** A lane without a digest has no step that needs a confirmation, so its state cannot make the result stale. */
export function digestOfLanes(lanes: readonly { name: string; digest?: string | undefined }[]): string {
  const lines = lanes.flatMap(({ name, digest }) => (digest === undefined ? [] : `${name} ${digest}\n`));
  return createHash('sha256').update(lines.sort().join('')).digest('hex');
}
