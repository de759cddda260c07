// The form in which findings are declared. A topic is one file with the declarations of its codes and the rule that
// detects them. registry.ts lists the topics, and docs/DEVELOPING.md has the recipe.
import type { SeqStep } from '../../../errors/steps.js';
import type { Impact, Verdict } from '../../../errors/verdicts.js';
import type { CheckName } from '../check-answer.js';
import type { FindingDetails, ReasonCode, Statement, SummarizeOptions } from '../cluster-view.js';
import type { AbsentSequencer } from '../sequencers/presence.js';
import type { Facts } from './facts.js';
import type { Intent } from './intents.js';

/** The text of `seq explain CODE` and of docs/CODES.md. */
interface Explanation {
  meaning: string;
  causes: string[];
  todo: string[];
}

interface Explained {
  /** `shared`: the code is also an error, an alarm or a rejection, and src/cli/codes explains it as one. */
  explanation: Explanation | 'shared';
}

/** A finding that changes a verdict. It is exported as the metric `seq_finding`, and has a Prometheus alert. */
interface Fault extends Explained {
  /**
   * `availability`: counts for every command, including `wait` and the single checks. Scripts rely on those, so a new
   * code must not make them fail in a state in which a release let them pass.
   *
   * `service`: present or imminent harm to callers. Counts only for the reports that call `withServiceFindings`.
   */
  kind: 'availability' | 'service';
  severity: Exclude<Verdict, 'OK'>;
  /** `callers` ranks a warning above those that only cost margin. An observation may override it. */
  impact?: Impact;
  /** The row of `check all` that reports it. `thresholds`: the checks evaluate it by the operator's own limits. */
  check: CheckName | 'thresholds';
  alert: {
    /** A heading of docs/RUNBOOKS.md, whose section names the code. */
    runbook: string;
    /** The command to begin with. The default is `seq status`. */
    next?: SeqStep;
    /** The rule reports both WARN and CRIT, and each gets an alert. */
    perSeverity?: true;
  };
  /** Set when `seq doctor` also detects it, from deeper readings. */
  doctor?: {
    /** The column CHECK of such a finding. */
    check: string;
    /** The deeper findings say more, so they are shown in place of this one. */
    replaces?: true;
  };
}

/** A finding that changes no verdict and no exit code. */
interface Remark extends Explained {
  /** `notice`: a past event. `cause`: shown only as the root cause of the findings that it `explains`. */
  kind: 'notice' | 'cause';
}

/** A risk that only `seq doctor` finds, because its rule needs deeper readings (doctor/doctor-registry.ts). */
interface Checkup extends Explained {
  kind: 'checkup';
  severity: 'CRIT' | 'WARN' | 'INFO';
  /** The column CHECK of `seq doctor`. */
  check: string;
}

export type Declaration = Fault | Remark | Checkup;
export type Declarations = Record<string, Declaration>;

/** One occurrence of a finding, as a rule reports it. The planner makes a finding of it. */
export interface Observation<Next extends Intent = Intent> extends FindingDetails {
  code: ReasonCode;
  statements: readonly Statement[];
  /** The nodes that it is about. [] for the whole cluster. */
  nodes: string[];
  /** Best first. */
  next: readonly Next[];
  /** Overrides the declared severity. */
  verdict?: Exclude<Verdict, 'OK'>;
  /**
   * It is the root cause of the findings with these codes. Those keep their code and severity, and lead with this
   * reason and these steps. If both name nodes, they must have one in common.
   */
  explains?: readonly ReasonCode[];
  /** The absent sequencers that its reason mentions, so that they get no warning of their own. */
  toldAbsent?: readonly AbsentSequencer[];
}

export interface LaneContext {
  facts: Facts;
  options: SummarizeOptions;
}

interface RuleContext extends LaneContext {
  /** The first finding about the cluster as a whole, such as NO_QUORUM or NO_LEADER. */
  blocker: Observation | undefined;
}

export interface Topic<Declared extends Declarations = Declarations> {
  findings: Declared;
  /** Pure and cheap, because it runs for every lane of a fleet. Absent when verdict.ts calls the rule itself. */
  rule?: (context: RuleContext) => Observation[];
}

export function isFault(declared: Declaration): declared is Fault {
  return declared.kind === 'availability' || declared.kind === 'service';
}

export function aboutSequencer(id: string, found: Observation): Observation {
  return { subject: { kind: 'sequencer', id }, ...found };
}

/** One statement, or several with the headline first. Empty entries are left out. */
export type Reason = string | readonly (Statement | false | undefined)[];

export function observed<Next extends Intent = Intent>(
  code: ReasonCode,
  reason: Reason,
  nodes: string[],
  next: readonly Next[],
): Observation<Next> {
  return { code, statements: [reason].flat().flatMap((one) => (one ? [one] : [])), nodes, next };
}
