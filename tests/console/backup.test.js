// The overview's sentences about the backup.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupSummary } from '../../src/tools/Chronik.WebConsole/Web/backup.js';

const whole = { store: 's3://b', secondsBehind: 0, pendingBytes: 0, lostObjects: 0, uncopiedCount: 0, uncopied: [] };
const healthy = { partitions: { leaderless: 0 }, nodes: [{ leads: 3, report: {} }, { leads: 0 }] };

test('a complete backup is up to date', () => {
  assert.equal(backupSummary(whole, healthy), 'The backup in s3://b is up to date.');
});

test('a backup with a fault is not called up to date', () => {
  for (const fault of [{ problem: 'no answer' }, { lostObjects: 2 }]) {
    assert.equal(backupSummary({ ...whole, ...fault }, healthy), 'The backup in s3://b has a problem.');
  }
});

test('a backup is not called up to date while a leader is missing or silent', () => {
  for (const outage of [{ partitions: { leaderless: 1 } }, { nodes: [{ leads: 1 }] }]) {
    assert.match(backupSummary(whole, { ...healthy, ...outage }), /may be behind/);
  }
});

test('what the brokers do not know is called unknown', () => {
  const unchecked = { ...whole, pendingBytes: 2, unknownPartitions: 2, hasUnknownAge: true };
  assert.equal(backupSummary(unchecked, healthy), 'The backup in s3://b may be behind: the state of 2 partitions is unknown.');
  assert.match(backupSummary({ ...whole, pendingBytes: 2048, hasUnknownAge: true }, healthy), /KiB behind, for an unknown time\.$/);
});

test('the restore point has its time, and the partition that holds the next one back', () => {
  const held = { ...whole, restorableTo: '2027-01-15T12:00:00+00:00', heldBackBy: 'orders-3: it has no leader that answers' };
  assert.match(backupSummary(held, healthy), /restorable to 2027-01-1.* The next restore point waits for orders-3: it has no leader/);
});

test('the first topics without a copy are named', () => {
  const summary = backupSummary({ ...whole, uncopiedCount: 7, uncopied: [...'abcdefg'] }, healthy);
  assert.ok(summary.endsWith('It lacks 7 topics: a, b, c, d, e and 2 more.'), summary);
});
