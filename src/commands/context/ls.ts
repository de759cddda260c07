import { DEFAULT_LANE } from '../../core/text/default-lane.js';
import { blank, seq } from '../../core/errors/steps.js';
import { configPath } from '../../cli/config/file.js';
import { SeqCommand } from '../../cli/command/base-command.js';
import type { ResultOf } from '../../cli/present/result.js';

export default class ContextLs extends SeqCommand<'context.ls'> {
  static override summary = 'List the contexts of the config file';
  static override needsConfig = false;
  protected readonly kind = 'context.ls';

  protected async perform(): Promise<ResultOf<'context.ls'>> {
    await this.parse(ContextLs);
    const { sources } = await this.surroundings();
    const rows = Object.entries(sources.config?.contexts ?? {}).map(([name, entry]) => ({
      name,
      current: name === sources.config?.current,
      nodes: entry.nodes.length,
      lane: entry.lane ?? DEFAULT_LANE,
      cluster: entry.cluster ?? '',
      urls: entry.nodes.map((node) => node.url).join(' '),
    }));
    return {
      data: {
        path: configPath(),
        current: sources.config?.current ?? null,
        contexts: rows.map((row) => ({ ...row, urls: row.urls.split(' ') })),
      },
      items: rows,
      tables: [
        {
          columns: [
            { key: 'name' },
            { key: 'current' },
            { key: 'nodes', align: 'right' },
            { key: 'lane' },
            { key: 'cluster' },
            { key: 'urls', wide: true },
          ],
          rows: rows.map((row) => ({ ...row, current: row.current ? '*' : '' })),
        },
      ],
      next:
        rows.length === 0
          ? [seq('lab up'), seq('context set', blank('NAME'), { node: ['URL', 'URL', 'URL'].map(blank) })]
          : [],
    };
  }
}
