// The forms of a summary that is too long for the terminal. Its tables outlast routine facts, and during an incident
// also further notices. Pure.
import { formatCount } from '../../core/inspect/view/text/words.js';
import type { AnyResult } from './result.js';

const MIN_NOTICES_IN_INCIDENT = 1;

interface ShorterSummary {
  shown: AnyResult;
  /** The line that says what is left out, if that is more than facts. */
  hint: string[];
}

/** The most complete form comes first. `spareFacts` are left out before the routine facts of the result. */
export function* shorterSummaries(result: AnyResult, spareFacts: readonly string[]): Generator<ShorterSummary> {
  const { tables = [], facts = [], findings = [], routineFacts = [] } = result;
  const spare = [...spareFacts, ...routineFacts];
  const notices = findings.filter(({ verdict, isWork, isPinned }) => verdict === 'NOTICE' && !isWork && !isPinned);
  // If the verdict is OK, any notice may be the only sign of a fault.
  const isOk = (result.terminalVerdict ?? result.verdict?.verdict) === 'OK';
  const minNotices = isOk ? notices.length : Math.min(MIN_NOTICES_IN_INCIDENT, notices.length);
  // The findings already name the rows that need attention, so the tables go at last.
  for (let tableCount = tables.length; tableCount >= 0; tableCount -= 1)
    for (let noticeCount = notices.length; noticeCount >= minNotices; noticeCount -= 1) {
      const hidden = notices.slice(noticeCount);
      const omitted = [
        ...(tableCount < tables.length ? ['all tables'] : []),
        ...(hidden.length > 0 ? [formatCount(hidden.length, 'more notice')] : []),
      ];
      const hint = omitted.length > 0 ? [`(-o wide shows ${omitted.join(' and ')})`] : [];
      const kept = { tables: tables.slice(0, tableCount), findings: findings.filter((one) => !hidden.includes(one)) };
      for (let count = 0; count <= spare.length; count += 1) {
        const keptFacts = facts.filter(([name]) => !spare.slice(0, count).includes(name));
        yield { shown: { ...result, ...kept, facts: keptFacts }, hint };
      }
    }
}
