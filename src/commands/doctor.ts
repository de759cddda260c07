import * as Flags from '@oclif/core/flags';
import { DEFAULT_LANE } from '../core/text/default-lane.js';
import { distinct, isSeq, type NextStep } from '../core/errors/steps.js';
import { findOutdatedUnit } from '../cli/deploy/renewal.js';
import { SeqCommand } from '../cli/command/base-command.js';
import { stepLine } from '../core/errors/step-lines.js';
import { BUNDLE_FLAG, LANES_FLAG } from '../cli/support/flags/flags.js';
import { PER_HOST_SETTINGS } from '../cli/support/flags/settings-table.js';
import { unreadLaneWarnings, type Scope } from '../core/inspect/survey/scope.js';
import { checkNode, rulesWithoutNodes, type Cluster } from '../cli/compose/open-cluster.js';
import { nodeFreeBytes } from '../cli/support/process/disk-room.js';
import { aclResult, doctorResult, type DoctorData } from '../cli/present/cluster/doctor.js';
import { compareSettings } from '../cli/present/cluster/setting-differences.js';
import type { ResultOf } from '../cli/present/result.js';
import { retentionFindings, riskFindings, statusFindings } from '../core/inspect/doctor/doctor-lanes.js';
import { diagnose, factsOf } from '../core/inspect/doctor/doctor.js';
import type { CheckedNode, DoctorFinding } from '../core/inspect/doctor/doctor-finding.js';
import type { NodePort } from '../core/ports/ports.js';
import { EXIT, SeqError } from '../core/errors/errors.js';
import type { NodeProbe } from '../core/nodes/node-probe.js';

export default class Doctor extends SeqCommand<'doctor'> {
  static override summary = 'Check the Redis servers and the sequencers for risky settings, and print the fixes';
  static override description = [
    'Reports everything that `seq status` finds, and also checks persistence, eviction, memory, disk ' +
      'space, permissions, clocks and latency. Nothing is changed; permissions are tested with ACL ' +
      'DRYRUN. -o wide shows the fix beside each finding, including INFO findings. --lanes also checks ' +
      'the matching lanes, and lists each kind of finding once. A table shows the settings on which the ' +
      'running sequencers differ.',
    '--acl prints the ACL rule that gives a user exactly the permissions that seq needs, and works without a server. ' +
      'The rule replaces all other rights, so it is only for a dedicated user. ' +
      'In an ACL file, replace "ACL SETUSER" with "user".',
  ].join('\n');
  static override examples = [
    '<%= config.bin %> doctor -c prod',
    '<%= config.bin %> doctor --exit-code -o json',
    '<%= config.bin %> doctor --acl',
  ];
  static override flags = {
    ...BUNDLE_FLAG,
    ...LANES_FLAG,
    acl: Flags.boolean({ description: 'print the ACL rule, and nothing else' }),
    'exit-code': Flags.boolean({ description: 'exit 1 when there is a finding of severity WARN or CRIT' }),
  };
  protected readonly kind = 'doctor';

  /** Null: neither flags nor settings name a cluster. */
  private async scopeIfNamed(): Promise<Scope<Cluster> | null> {
    try {
      return await this.scope(undefined);
    } catch (error) {
      if (error instanceof SeqError && error.code === 'NO_CLUSTER') return null;
      throw error;
    }
  }

  protected async perform(): Promise<ResultOf<'doctor'>> {
    const { flags } = await this.parse(Doctor);
    const scope = await (flags.acl ? this.scopeIfNamed() : this.scope(flags.lanes));
    if (scope === null) return aclResult(await rulesWithoutNodes([{}], flags.lane ?? DEFAULT_LANE));
    const { cluster } = scope;
    this.step('checking every node');
    // A node that hangs had its first try when the cluster was opened. It now costs at most two more limits (a pause
    // for its connection, and the second try), which leaves time for the other lanes and for the report.
    const limitMs = Math.min(Math.max(2000, 10 * cluster.nodeTimeoutMs), 0.2 * (await this.setting('timeout')).value);
    // A list that cannot be read is a finding, and the findings about the servers tell why.
    const reading = await scope.read('with doubt', { limitMs });
    const { own, others, isPattern } = reading;
    const judged = statusFindings(reading);
    // A bundle describes another time and perhaps another machine.
    const here = flags['from-bundle'] === undefined;
    const checked = await Promise.all(cluster.asked.map((node) => withCheckup(node, own.probes, { limitMs, here })));
    const rules = [
      ...new Set(checked.flatMap(({ checkup }) => (checkup.outcome === 'accepted' ? [checkup.value.aclRule] : []))),
    ];
    const { settings } = cluster;
    const aclRules = flags.acl && rules.length === 0 ? await rulesWithoutNodes(settings.nodes, settings.lane) : rules;
    // A user with another name may belong to another application too.
    if (flags.acl && aclRules.some((rule) => !rule.startsWith('ACL SETUSER seq ')))
      this.note(
        "warning: this rule replaces the user's other rights, so apply it only if no other application has that " +
          'user; for a shared user, seq doctor prints a command that only adds rights',
      );
    const [said] = judged;
    const found = diagnose(checked, {
      nodeTimeoutMs: cluster.settings.nodeTimeoutMs,
      ttlMs: (await this.setting('ttl')).value,
      lane: cluster.settings.lane,
      judged,
      ofLanes: [
        ...riskFindings(reading),
        ...(isPattern ? retentionFindings(others?.survey?.retainBytes ?? [], factsOf(checked)) : []),
      ],
      retainBytes: (await this.setting('retain-bytes')).value,
      maxBlockBytes: (await this.setting('max-block-bytes')).value,
      allowsOpenNodes: (await this.setting('allow-open-nodes')).value,
    });
    const aim = await this.aim();
    const findings = found.map((one) => ({ ...one, fix: one.fix === null ? '' : stepLine(one.fix, aim).text }));
    const [worst] = found;
    const verdict: DoctorData['verdict'] = worst === undefined || worst.severity === 'INFO' ? 'OK' : worst.severity;
    const asJudged = verdict === said?.verdict;
    const nodesChecked = checked.filter(({ checkup }) => checkup.outcome === 'accepted').length;
    const causes = judged.filter(({ code }) => code !== 'EVICTION');
    const unit = here ? findOutdatedUnit((await this.surroundings()).sources) : undefined;
    const data = {
      verdict,
      findings,
      nodes: factsOf(checked),
      nodesChecked,
      aclRules,
      settings: compareSettings(own.view.sequencers, PER_HOST_SETTINGS),
    };
    return {
      ...doctorResult(data, cluster.asked.length, [own.view, ...(others?.survey?.lanes ?? [])]),
      verdict: {
        verdict,
        reason:
          worst === undefined || verdict === 'OK'
            ? 'nothing needs to be changed'
            : asJudged
              ? said.reason
              : whatIsWrong(worst),
        reasonCode: verdict === 'OK' ? 'OK' : asJudged ? said.code : 'FINDINGS',
      },
      warnings: [...unreadLaneWarnings(others), ...(unit ? [unit.warning] : [])],
      next: [
        ...nextOf(
          causes.flatMap(({ next }) => next),
          found,
        ),
        ...(unit ? [unit.step] : []),
      ],
      exit: flags['exit-code'] && !flags.acl && verdict !== 'OK' ? EXIT.no : EXIT.ok,
      // As text, `--acl` is the rules alone. A document has the findings beside them.
      ...(flags.acl ? { texts: aclResult(aclRules).texts ?? {} } : {}),
    };
  }
}

async function withCheckup(
  node: NodePort,
  probes: readonly NodeProbe[],
  { limitMs, here }: { limitMs: number; here: boolean },
): Promise<CheckedNode> {
  const view = (probes.find(({ id }) => id === node.id) as NodeProbe).reply;
  const checkup =
    view.outcome === 'unknown' && (view.late === 'once' || view.late === 'twice')
      ? view
      : await checkNode(node, limitMs);
  const local = here && checkup.outcome === 'accepted';
  const diskFreeBytes = local ? await nodeFreeBytes(node.url, checkup.value.config?.['dir']) : null;
  return { id: node.id, url: node.url, view, checkup, diskFreeBytes };
}

/** A finding of `seq status` about a node already names the node. */
function whatIsWrong({ node, what }: DoctorFinding): string {
  return node !== '' && what.startsWith(node) ? what : `${node || 'cluster'}: ${what}`;
}

/** The steps of `seq status` come first, then the fix of each finding. A step that runs `seq doctor` is left out. */
function nextOf(judged: readonly NextStep[], findings: readonly DoctorFinding[]): NextStep[] {
  const fixes = findings.flatMap(({ severity, code, fix }) =>
    (severity === 'INFO' && code !== 'DEDUP_WINDOW_SHORT') || fix === null ? [] : [fix],
  );
  return distinct([...judged, ...fixes]).filter((step) => !isSeq(step, 'doctor'));
}
