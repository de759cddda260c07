// Every wait of a starting sequencer goes through here, so that its log, its report and /readyz give the same reason.
import type { StartObstacle, StartPorts } from './ports.js';

/** `fields` are for the log. Log lines with the same `repeatKey` are collapsed. */
export function announceWait(
  { log, onWait }: Pick<StartPorts, 'log' | 'onWait'>,
  obstacle: StartObstacle,
  repeatKey: string,
  fields: Record<string, unknown> = {},
): void {
  log.line('warn', obstacle.message, { code: obstacle.code, ...fields }, repeatKey);
  onWait(obstacle);
}
