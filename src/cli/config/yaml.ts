// Writes YAML. It is a module of its own, so that it can be loaded late.
import { stringify, type ScalarTag } from 'yaml';

export { stringify } from 'yaml';

/** Every JSON number is also a YAML number. */
const VERBATIM_NUMBER: ScalarTag = {
  tag: '!verbatim-number',
  default: true,
  identify: JSON.isRawJSON,
  resolve: (text) => text,
  stringify: ({ value }) => (value as RawJSON).rawJSON,
};

/** The output of `-o yaml`. */
export function stringifyDocument(document: unknown): string {
  return stringify(document, { lineWidth: 0, customTags: [VERBATIM_NUMBER] });
}
