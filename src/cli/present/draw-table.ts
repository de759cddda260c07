// The only place that loads the table package. It is a separate module, so that an answer without a table does not load
// it.
import { getBorderCharacters, table, type TableUserConfig } from 'table';

export function drawTable(cells: string[][], config: TableUserConfig): string {
  return table(cells, { border: getBorderCharacters('void'), ...config });
}
