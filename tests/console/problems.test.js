// What the page shows of the list of problems.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shownProblems } from '../../src/tools/Chronik.WebConsole/Web/problems.js';

const outage = { kind: 'outage', level: 'warn', what: 'outage' };
const groups = ['a', 'b', 'c', 'd'].map(what => ({ kind: 'group', level: what === 'a' ? 'bad' : 'warn', what }));
const texts = (cluster, failures) => shownProblems(cluster, failures).map(one => one.what);

test('a problem that both answers have is shown once, the serious ones come first, and the rest is counted', () =>
  assert.deepEqual(
    texts({ data: { problems: [outage] } }, { data: { problems: [outage, ...groups], more: 2 } }),
    ['a', 'outage', 'b', 'c', 'Groups, schedules and queues have 3 more problems.']));

test('an old answer is not shown as the present', () => {
  const error = new Error('no answer');
  assert.deepEqual(texts({ data: { problems: [outage] }, error }, { data: { problems: groups, more: 2 }, error }), []);
});
