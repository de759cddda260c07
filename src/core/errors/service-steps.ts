// Steps for a sequencer whose flags are in the definition of a service, so that nobody stops and starts it by hand.
// They are advice, because they belong on that sequencer's host. Pure.
import { systemctl, type Launch, type UnitLaunch } from './launch.js';
import { program, type AdviceStep, type NextStep } from './steps.js';

const HOW_TO_CHANGE = 'docs/DEPLOYING.md#change-a-flag';

/** The printed unit of a context whose store has this absolute path. It stands in for a launch that is not known. */
export function unitOfStore(dir: string): string | undefined {
  return /^\/var\/lib\/(?:private\/)?(seq-[a-z0-9-]+)\/store$/.exec(dir)?.[1];
}

/** Adds to a step of `restartRunning` how this launch does it. Other steps are returned unchanged. */
export function fitRestart(step: NextStep, launch: Launch | undefined): NextStep {
  if (step.kind !== 'advice' || step.action?.type !== 'restart-running' || launch === undefined) return step;
  const how = describeRestart(launch, step.action.keepsFlags !== true);
  if (how === undefined) return step;
  const { command: _byHand, ...rest } = step;
  return { ...rest, ...how, text: `${step.text}; ${how.text}` };
}

function describeRestart(launch: Launch, isChange: boolean): Pick<AdviceStep, 'text' | 'command'> | undefined {
  switch (launch.by) {
    case 'systemd': {
      const change = isChange ? `, put that change into its unit (${HOW_TO_CHANGE}), and then` : '';
      return { text: `on ${launch.host}${change} run`, command: systemctl('restart', launch) };
    }
    case 'runit': {
      const change = isChange ? ', put that change into its run script or context, and then' : '';
      return { text: `on ${launch.host}${change} run`, command: program('sv', 'restart', launch.unit) };
    }
    case 'kubernetes':
      return { text: isChange ? `apply that change to the manifest of pod ${launch.pod}` : `delete pod ${launch.pod}` };
    case 'container':
      return { text: `${isChange ? 'recreate' : 'restart'} the container ${launch.host} for that` };
    default:
      return undefined;
  }
}

/** The last step of an error that ends a unit's process for good. The steps before it speak of flags and commands. */
export function restartAfterFix(launch: UnitLaunch): NextStep {
  const text = `the flags are in ${launch.unit} (${HOW_TO_CHANGE}); once the cause is fixed, run on ${launch.host}`;
  return { kind: 'advice', text, command: systemctl('restart', launch) };
}
