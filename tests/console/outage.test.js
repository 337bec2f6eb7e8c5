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

/** The cluster, with a verdict on some nodes. Each also reports its problem itself. */
function withUnfit(report, ids, verdict) {
  const unfit = { isStalled: false, moved: 24, leaving: 0, staying: 0, stayingNames: [], ...verdict };
  const own = { problem: verdict.problem };
  return { ...report, nodes: report.nodes.map(node => ids.includes(node.id) ? { ...node, unfit, report: own } : node) };
}

const stalled = { reason: 'stalled', problem: 'work is stalled', isStalled: true };

test('a stalled node is named with what has moved and what suffers, and nothing says to wait', () => {
  const found = findings(withUnfit(cluster({ underReplicated: 70 }), [3], { ...stalled, staying: 2, stayingNames: ['a-0'] }));
  assert.deepEqual(found.map(one => [one.kind, one.what]), [['bad', 'Node 3: work is stalled.'], ['warn', 'Some replicas are behind.']]);
  assert.match(found[0].more, /^Other nodes lead 24 partitions in its place\. It keeps leading .*: a-0 and 1 more\.$/);
  assert.match(found[0].clients, /^It leads 2 partitions\. There, producers and consumers wait/);
  assert.doesNotMatch(JSON.stringify(found), /Nothing|Wait/);
});

test('replicas that are only behind catch up, unless a node does not answer', () => {
  const report = cluster({ underReplicated: 3 });
  assert.match(`${only(report).clients} ${only(report).todo}`, /^Nothing\..* Wait:/);
  report.nodes[2] = { id: 3, state: 'silent', why: 'does not answer' };
  assert.doesNotMatch(JSON.stringify(findings(report)), /Nothing|Wait/);
});

test('with one node down and one stalled, nothing says that clients go on', () =>
  assert.doesNotMatch(JSON.stringify(findings(withUnfit(cluster({ down: [2], underReplicated: 72 }), [3], stalled))), /go on/));

test('a full disk is serious only while the node leads partitions', () => {
  const full = { reason: 'full-disk', problem: 'the disk is full' };
  assert.equal(only(withUnfit(cluster({}), [3], full)).kind, 'warn');
  const { kind, clients } = only(withUnfit(cluster({}), [3], { ...full, leaving: 1 }));
  assert.deepEqual([kind, clients], ['bad', 'It leads 1 partition. There, writes are refused.']);
});

test('a demoted node is one message with the way back', () =>
  assert.equal(only(withUnfit(cluster({}), [2], { reason: 'demoted', problem: 'it is demoted' })).command, 'demote 2 --cancel'));

test('a node that is cut off says that the others may serve', () => {
  const report = withUnfit(cluster({ down: [2, 3], controller: -1, leaderless: 72 }), [1], { reason: 'cut-off', problem: 'cut off' });
  assert.match(only(report).clients, /if only node 1 is cut off, the other nodes serve/);
});

test('arrows that overlap get lanes of their own, and end at their boxes', () => {
  const arrows = inLanes([{ from: 2, to: 0 }, { from: 0, to: 1 }, { from: 1, to: 2 }, { from: 1, to: 0 }]);
  assert.deepEqual(arrows.map(({ from, to, lane }) => `${from}>${to} ${lane}`), ['0>1 0', '1>2 0', '1>0 1', '2>0 2']);
  const boxes = [0, 100, 200].map(start => ({ start, length: 90, edge: 50 }));
  assert.match(shapeOf(arrows[1], arrows, boxes, false).head, /^M230,51L/);
  assert.match(shapeOf(arrows[1], arrows, boxes, true).head, /^M51,230L/);
});
