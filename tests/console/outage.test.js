// The messages about an outage, and the arrows in the picture of the cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inLanes, shapeOf } from '../../src/Chronik.WebConsole/Web/arrows.js';
import { findings } from '../../src/Chronik.WebConsole/Web/outage.js';

const noController = 'No controller is known: nothing can be created or changed. This node cannot reach 2, 3.';
const noLeader = { problem: '1 of 72 partitions have no leader', symptom: 'leaderless' };

/** Three nodes with 72 partitions, seen by node 1. */
const cluster = ({ down = [], problem, symptom, controller = 1, ...counts }) => ({
  self: 1,
  controller,
  partitions: { all: 72, leaderless: 0, underMinIsr: 0, underReplicated: 0, moving: 0, starting: 0, ...counts },
  nodes: [1, 2, 3].map(id => down.includes(id) ? { id, state: 'down', heardAt: 1000 } : { id, state: 'up', report: { problem, symptom } }),
});

function only(report) {
  const found = findings(report);
  assert.equal(found.length, 1);
  return found[0];
}

test('partitions that start or move are no problem', () => assert.deepEqual(findings(cluster({ starting: 3, moving: 2 })), []));

test('topics at risk are one message with their cures', () => {
  const atRisk = ['a', 'b'].map(topic => ({ topic, loss: 'node', reason: 'it has 1 replica', cure: `chronik topic replicas ${topic} 3` }));
  const { kind, what, more, todo } = only({ ...cluster({}), atRisk, atRiskCount: 9 });
  assert.deepEqual([kind, what], ['warn', 'The loss of one node would stop 9 topics.']);
  assert.equal(more, 'a: it has 1 replica. b: it has 1 replica. And 7 more.');
  assert.match(todo, /^Run chronik topic replicas a 3; chronik topic replicas b 3\./);
});

test('a lost node is one message, and clients go on', () => {
  const { what, more, clients, command } = only(cluster({ down: [3], underReplicated: 72 }));
  assert.match(what, /^Node 3 has been unreachable since 19/);
  assert.equal(more, '72 partitions have replicas out of sync.');
  assert.match(clients, /go on with the other nodes/);
  assert.equal(command, 'remove 3');
});

test('the advice does not remove a node that has the only replica', () => {
  const { leaderless, clients, command } = only(cluster({ down: [3], leaderless: 1, ...noLeader }));
  assert.deepEqual([leaderless, command], [1, 'status']);
  assert.doesNotMatch(clients, /go on/);
});

test('without a majority, nothing says that clients go on', () => {
  const symptom = 'no-controller';
  for (const leaderless of [0, 40, 72]) {
    const { what, more, clients } = only(cluster({ down: [2, 3], controller: -1, leaderless, problem: noController, symptom }));
    assert.match(what, /^Nodes 2 and 3 have been unreachable/);
    assert.match(more, /^The majority is gone: only 1 of 3 nodes is up\. There is no controller\./);
    assert.doesNotMatch(clients, /go on|partitions work/);
  }
});

test('nodes with the same problem share a message with one full stop', () =>
  assert.equal(only(cluster({ problem: 'the disk is slow.' })).what, 'Nodes 1, 2 and 3: the disk is slow.'));

test('arrows that overlap get lanes of their own, and end at their boxes', () => {
  const arrows = inLanes([{ from: 2, to: 0 }, { from: 0, to: 1 }, { from: 1, to: 2 }, { from: 1, to: 0 }]);
  assert.deepEqual(arrows.map(({ from, to, lane }) => `${from}>${to} ${lane}`), ['0>1 0', '1>2 0', '1>0 1', '2>0 2']);
  const boxes = [0, 100, 200].map(start => ({ start, length: 90, edge: 50 }));
  assert.match(shapeOf(arrows[1], arrows, boxes, false).head, /^M230,51L/);
  assert.match(shapeOf(arrows[1], arrows, boxes, true).head, /^M51,230L/);
});
