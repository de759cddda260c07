// Every alert links to a section of docs/RUNBOOKS.md that names it, so the person who is paged finds its steps there.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FINDING_ALERTS } from '../../../src/cli/deploy/alert-table.js';
import { alertRules } from '../../../src/cli/deploy/alerts.js';
import { headingAnchor } from '../../support/manual/manual-links.js';

const sections = new Map(
  readFileSync(new URL('../../../docs/RUNBOOKS.md', import.meta.url), 'utf8')
    .split(/^## /m)
    .slice(1)
    .map((section) => [`#${headingAnchor(section.split('\n', 1)[0]!)}`, section]),
);
const rules = alertRules({ job: 'seq', runbooks: '', target: '' }, new Map());

test.each(rules)('alerts: $alert → its link leads to a section that names it', ({ alert, labels, annotations }) => {
  // The alert of a finding is named after its code, which `seq status` prints too.
  const isOfFinding =
    labels.code !== undefined &&
    labels.code in FINDING_ALERTS &&
    alert.toUpperCase() === `SEQ${labels.code.replaceAll('_', '')}`;
  expect(sections.get(annotations.runbook_url)?.match(/\w+/g)).toContain(isOfFinding ? labels.code : alert);
});
