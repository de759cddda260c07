// A child's text may quote an item, so it is data of its lane (docs/SECURITY.md). Every message that includes such
// text quotes it as a JSON string. That is how it is found again, also in messages that another release has written.

const QUOTATION = /"(?:[^"\\]|\\.)*"/gs;
const WITHHELD = '(withheld)';

/** The message without its quotations, for somebody who may not read the lane. */
export function withoutChildText(message: string): string {
  const cleaned = message.replace(QUOTATION, WITHHELD);
  // A message that was truncated inside a quotation no longer shows where its quotations end.
  return cleaned.includes('"') ? message.slice(0, message.indexOf('"')) + WITHHELD : cleaned;
}
