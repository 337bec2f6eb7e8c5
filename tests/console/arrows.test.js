// The arrows in the picture of the cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inLanes, shapeOf } from '../../src/tools/Chronik.WebConsole/Web/arrows.js';

test('arrows that overlap get lanes of their own, and end at their boxes', () => {
  const arrows = inLanes([{ from: 2, to: 0 }, { from: 0, to: 1 }, { from: 1, to: 2 }, { from: 1, to: 0 }]);
  assert.deepEqual(arrows.map(({ from, to, lane }) => `${from}>${to} ${lane}`), ['0>1 0', '1>2 0', '1>0 1', '2>0 2']);
  const boxes = [0, 100, 200].map(start => ({ start, length: 90, edge: 50 }));
  assert.match(shapeOf(arrows[1], arrows, boxes, false).head, /^M230,51L/);
  assert.match(shapeOf(arrows[1], arrows, boxes, true).head, /^M51,230L/);
});
