// Verdicts, as parts of outputs.
import { code, derived, oneOf, text, words } from './declare.js';

export const verdict = oneOf('OK', 'WARN', 'CRIT', 'UNKNOWN');
export const problemVerdict = oneOf('WARN', 'CRIT', 'UNKNOWN');
export const impact = words('callers', 'margin');

const reason = text.describe('The reason for the verdict, as a sentence for people.');
const STABLE_CODE = 'The reason as a stable code, which `seq explain` describes.';

export const verdictFields = { verdict, reason, reasonCode: text.describe(STABLE_CODE) };

/** The same fields at the top of `data`, where the envelope copies them from the `verdict` of the result. */
export const resultVerdict = {
  verdict: derived(verdict),
  reason: derived(reason),
  reasonCode: derived(verdictFields.reasonCode),
};

/** For the released schemas that also give the pattern of the code. */
export const codedResultVerdict = { ...resultVerdict, reasonCode: derived(code.describe(STABLE_CODE)) };
