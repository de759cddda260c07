// How a sequencer's process was started, and the step that starts it that way again. A launch is published on the
// nodes, so it has no secret and not the process's command line. Pure.
import { printable } from '../text/printable.js';
import { blank, isBlank, isSeq, program, seq, type AdviceStep, type NextStep, type ProgramStep } from './steps.js';

export type Launch = { host: string } &
  /** `reloads`: `systemctl reload` renews its copies of the secrets. Otherwise only a restart is known to do so. */
  (
    | { by: 'systemd'; unit: string; isUserUnit?: true; reloads?: true }
    | { by: 'runit'; unit: string }
    | { by: 'kubernetes'; pod: string; namespace?: string }
    | { by: 'container' }
    | { by: 'lab' }
    /** `hint` is the text of `--restart-hint`. Anyone with access to a node can write it, so it is never a command. */
    | { by: 'supervisor'; hint: string }
    /** Typed, or started by a supervisor that seq does not recognise. `store` is an absolute path. */
    | { by: 'command'; store: string }
  );

export type UnitLaunch = Extract<Launch, { by: 'systemd' }>;

export const MAX_HINT_LENGTH = 200;
const MAX_PATH_LENGTH = 1024;
/** Of a host, unit, pod or namespace. It cannot be taken for a flag. */
const NAME = /^\w[\w.:@\\-]{0,254}$/;
/** The host name that Docker and Podman give a container by default. */
const CONTAINER_ID = /^[0-9a-f]{12}$/;

const isName = (value: unknown): value is string => typeof value === 'string' && NAME.test(value);

export function isRestartHint(text: string): boolean {
  return text.length <= MAX_HINT_LENGTH && printable(text) === text;
}

/** Undefined for a malformed value, and for a kind that a later release has added. */
export function readLaunch(value: unknown): Launch | undefined {
  const { host, by, unit, isUserUnit, reloads, pod, namespace, store, hint } = (value ?? {}) as Record<string, unknown>;
  if (!isName(host)) return undefined;
  if (by === 'lab' || by === 'container') return { host, by };
  if (by === 'systemd' && isName(unit))
    return { host, by, unit, ...(isUserUnit === true && { isUserUnit }), ...(reloads === true && { reloads }) };
  if (by === 'supervisor' && typeof hint === 'string' && isRestartHint(hint)) return { host, by, hint };
  if (by === 'runit' && isName(unit)) return { host, by, unit };
  if (by === 'kubernetes' && isName(pod)) return { host, by, pod, ...(isName(namespace) && { namespace }) };
  const isPath = typeof store === 'string' && store.startsWith('/') && store.length <= MAX_PATH_LENGTH;
  return by === 'command' && isPath ? { host, by, store } : undefined;
}

/** For sequencers whose launch is unknown. Their stores remember it. */
export const START_EACH = {
  kind: 'advice',
  text: 'start each sequencer on its host, by its service or else by hand',
  command: seq('run', { again: true, store: blank('DIR') }),
  action: { type: 'start-sequencers' },
} as const satisfies AdviceStep;

export function systemctl(verb: string, { unit, isUserUnit }: Omit<UnitLaunch, 'by' | 'host'>): ProgramStep {
  return program('systemctl', ...(isUserUnit ? ['--user'] : []), verb, unit);
}

/** Always advice, because it belongs on the sequencer's host, and the silent process may still be running. */
export function startStep(id: string, launch: Launch): AdviceStep {
  return { kind: 'advice', ...describeStart(id, launch), action: { type: 'start-sequencers', ids: [id] } };
}

function describeStart(id: string, launch: Launch): Pick<AdviceStep, 'text' | 'command'> {
  const text = `start ${id} on ${launch.host}`;
  switch (launch.by) {
    case 'command':
      return { text, command: seq('run', { again: true, store: launch.store }) };
    case 'supervisor':
      return { text: `${text} as its --restart-hint says: ${launch.hint}` };
    case 'lab':
      return { text, command: seq('lab start', id) };
    case 'systemd':
      return { text, command: systemctl('start', launch) };
    case 'runit':
      return { text, command: program('sv', 'up', launch.unit) };
    case 'kubernetes':
      return {
        text: `Kubernetes restarts ${id}; find out why its pod is not running`,
        command: program(
          'kubectl',
          'describe',
          'pod',
          launch.pod,
          ...(launch.namespace ? ['-n', launch.namespace] : []),
        ),
      };
    case 'container':
      return CONTAINER_ID.test(launch.host)
        ? { text: `start the container of ${id} on its host`, command: program('docker', 'start', launch.host) }
        : { text: `start the container of ${id}, whose host name is ${launch.host}` };
  }
}

/** How a sequencer gets changed secret files. Undefined if SIGHUP does it, as far as its launch shows. */
export function describeReload(launch: Launch | undefined): string | undefined {
  if (launch?.by === 'container') return `restart the container ${launch.host} if a mounted file was replaced`;
  if (launch?.by !== 'systemd') return undefined;
  const verb = `${launch.isUserUnit ? '--user ' : ''}${launch.reloads ? 'reload' : 'restart'}`;
  const ifStarting = launch.reloads ? ' (or restart the unit if it is still starting)' : '';
  return `run systemctl ${verb} ${launch.unit} on ${launch.host}${ifStarting}`;
}

/** Whether the step starts one sequencer that has run before, whether or not its launch is known. */
export function isRestart(step: NextStep | undefined): boolean {
  return isSeq(step, 'run') ? isBlank(step.flags['store']) : restartedId(step) !== undefined;
}

/** The sequencer that a restart step names. */
function restartedId(step: NextStep | undefined): string | undefined {
  if (step?.kind === 'advice')
    return step.action?.type === 'start-sequencers' && step.action.ids?.length === 1 ? step.action.ids[0] : undefined;
  const id = isSeq(step, 'run') && isBlank(step.flags['store']) ? step.flags['id'] : undefined;
  return typeof id === 'string' ? id : undefined;
}
