// The format of a node's record (docs/PROTOCOL.md section 2). At level 1 its field `node` is the id of the node. From
// level 2 on a notice follows the id. Every script of an older release compares that field, so it refuses the node, and
// its messages quote the notice. Pure.
import { hasKnownSyntax, parseConfiguration, parseVersion } from '../../protocol/configuration.js';
import type { Epoch } from '../../protocol/types.js';
import { FORMAT_LEVEL } from '../versions/level.js';

/** As the scripts write it (lua/common/notice.lua). The word after the id is one byte that is not UTF-8. */
const WITH_NOTICE = /^(\S+) \S+ format level ([1-9]\d{0,5}) /;

export function readNodeField(field: string): { id: string; level: number } {
  const [, id = field, level = '1'] = WITH_NOTICE.exec(field) ?? [];
  return { id, level: Number(level) };
}

/**
 * Why this release cannot read a record; '' when it can. A configuration whose version no term can have made is damage
 * (`whyStray`), and so is an impossible value under a known level that the text itself names, because a release that
 * gives a value a new form raises the level. Any other text that cannot be read is taken for a later syntax.
 */
export function whyNewer({ level, config, epoch }: { level: number; config: string; epoch: Epoch }): string {
  const configuration = parseConfiguration(config);
  const declared = configuration === null ? Number(/ format=(\d{1,6}) /.exec(config)?.[1] ?? 1) : 1;
  const highest = Math.max(level, declared, configuration?.settings.level ?? 1);
  if (highest > FORMAT_LEVEL)
    return (
      `a newer seq has upgraded the node to format level ${highest}, but this release supports only ` +
      `levels up to ${FORMAT_LEVEL}`
    );
  if (config === '' || configuration !== null) return '';
  if (declared > 1 && hasKnownSyntax(config)) return '';
  const first = config.split(' ', 1)[0]!;
  const isStray = /^\d+\.\d+$/.test(first) && (parseVersion(first)?.epoch ?? Infinity) > epoch;
  return isStray ? '' : 'its membership record was written by a newer seq, and this release cannot read it';
}
