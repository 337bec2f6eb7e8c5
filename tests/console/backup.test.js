// The overview's sentences about the backup.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupFindings, backupSummary } from '../../src/Chronik.WebConsole/Web/backup.js';

const whole = { store: 's3://b', secondsBehind: 0, pendingBytes: 0, lostObjects: 0, uncopiedCount: 0, uncopied: [] };

test('a complete backup is up to date, and raises no alarm', () => {
  assert.equal(backupSummary(whole), 'The backup in s3://b is up to date.');
  assert.deepEqual([backupFindings(whole), backupFindings(undefined)], [[], []]);
});

test('a backup with a fault is not called up to date', () => {
  for (const [fault, kind] of [[{ problem: 'no answer' }, 'warn'], [{ lostObjects: 2 }, 'bad']]) {
    assert.equal(backupSummary({ ...whole, ...fault }), 'The backup in s3://b has a problem.');
    assert.equal(backupFindings({ ...whole, ...fault })[0].kind, kind);
  }
});

test('the first topics without a copy are named', () => {
  const summary = backupSummary({ ...whole, uncopiedCount: 7, uncopied: [...'abcdefg'] });
  assert.ok(summary.endsWith('It lacks 7 topics: a, b, c, d, e and 2 more.'), summary);
});
