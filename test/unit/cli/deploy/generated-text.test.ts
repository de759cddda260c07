// Text that a user types stays text in the files that `seq` generates.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { alertRules } from '../../../../src/cli/deploy/alerts.js';
import { dashboard } from '../../../../src/cli/deploy/dashboard.js';
import { serviceOf } from '../../../../src/cli/deploy/service.js';
import { systemdUnit } from '../../../../src/cli/deploy/systemd.js';
import type { ClusterSettings } from '../../../../src/cli/cluster/settings.js';
import { newHome } from '../../../support/spawn-seq.js';

const TEXTS = [
  'a"b',
  'a\\',
  'a\nb',
  'a\rb',
  "$& $' $1",
  '$lane ${lane} [[lane]]',
  '%h 100%',
  'a\u2028b',
  'JOB SEL',
  'é',
];

/** The values of all matchers of `job`. */
const jobsIn = (expressions: string[]): Set<unknown> =>
  new Set(
    expressions.flatMap((one) =>
      [...one.matchAll(/\bjob=("(?:[^"\\\n]|\\.)*")[,}]|\bjob=/g)].map(([, text]) => text && JSON.parse(text)),
    ),
  );

function unitWith({ text = 'x', token = '' }): string[] {
  const nodes = [{ id: 'r1', url: 'redis://r1:6379' }];
  const settings = { context: null, nodes, unlisted: {}, lane: '', cluster: '' } as unknown as ClusterSettings;
  const files = { token, cert: '', key: '', ca: '', clientCa: '' };
  const http = { host: '127.0.0.1', port: 7070 };
  const service = serviceOf({ settings, run: { backup: text }, child: [text], drainTimeoutMs: 0, http, files });
  return systemdUnit(service, { program: ['/bin/seq'], id: text, ownEnv: {}, version: '0' }).split(/[\r\n\u2028]/);
}

/** The last word of the line, as systemd unquotes it. */
function lastWordOf(unit: string[], start: RegExp): string {
  const word = /"(?:[^"\\]|\\.)*"$/.exec(unit.find((line) => start.test(line))!)![0];
  return (JSON.parse(word) as string).replace(/%(.?)/g, (_, next: string) => (next === '%' ? '%' : 'expanded'));
}

describe.each(TEXTS)('%j', (text) => {
  test('alerts → every expression selects that job', () => {
    const rules = alertRules({ job: text, runbooks: '', target: '' }, new Map());
    expect(jobsIn(rules.map(({ expr }) => expr))).toEqual(new Set([text]));
  });

  test('dashboard → every query selects that job, which Grafana does not expand', () => {
    const queries: string[] = [];
    JSON.stringify(dashboard(text), (key, value: unknown) => {
      if (['expr', 'query', 'definition'].includes(key) && typeof value === 'string') queries.push(value);
      return value;
    });
    expect(jobsIn(queries.map((one) => one.replace(/\$\{?\w+\}?|\[\[\w+\]\]/g, 'expanded')))).toEqual(new Set([text]));
  });

  test('systemd → the same lines, which hold that text', () => {
    const unit = unitWith({ text });
    expect(unit).toHaveLength(unitWith({}).length);
    expect(lastWordOf(unit, /^Environment="SEQ_ID/)).toBe(`SEQ_ID=${text}`);
    expect(lastWordOf(unit, /^Environment="SEQ_BACKUP/)).toBe(`SEQ_BACKUP=${text}`);
    expect(lastWordOf(unit, /^ExecStart/)).toBe(text.split('$').join('$$'));
  });
});

test('alerts: a runbook URL with braces → Prometheus does not run it as a template', () => {
  const [rule] = alertRules({ job: 'seq', runbooks: 'http://wiki/{{x}}', target: '' }, new Map());
  expect(rule!.annotations.runbook_url).toMatch(/^http:\/\/wiki\/\{\{ "\{\{" \}\}x\}\}#/);
});

test.each(['a\nUser=root', 'a\\', 'a '])('systemd: the secret file %j, which a unit cannot name → USAGE', (name) => {
  const token = join(newHome(), name);
  writeFileSync(token, 'token');
  expect(() => unitWith({ token })).toThrow(expect.objectContaining({ code: 'USAGE' }));
});
