import assert from 'node:assert/strict';
import { test } from 'node:test';
import { html, nextTask, show, takeErrors, updated, useEffect, useLayoutEffect, useRef, useState } from './page.js';

/** A component with one state, which a test can change and whose renders it can count. */
function stateful(initial, view = value => value) {
  const probe = {
    renders: 0,
    Component() {
      const [value, set] = useState(initial);
      probe.renders++;
      probe.set = set;
      return view(value);
    },
  };
  return probe;
}

test('changes of state in one event lead to one render of each component', async () => {
  const child = stateful(0);
  const parent = stateful('a', value => html`${value}<${child.Component} />`);
  const page = show(html`<${parent.Component} />`);
  child.set(count => count + 1);
  child.set(count => count + 1);
  parent.set('b');
  assert.equal(page.container.textContent, 'a0');
  await updated();
  assert.deepEqual([page.container.textContent, parent.renders, child.renders], ['b2', 2, 2]);
});

test('the same value renders nothing', async () => {
  const probe = stateful(NaN);
  show(html`<${probe.Component} />`);
  probe.set(NaN);
  await updated();
  assert.equal(probe.renders, 1);
});

test('a component that showed nothing appears between its siblings', async () => {
  const probe = stateful(null);
  const page = show(html`<p>a${[html`<${probe.Component} />`]}d</p>`);
  probe.set(html`<b>b</b>c`);
  await updated();
  assert.equal(page.container.innerHTML, '<p>a<b>b</b>cd</p>');
});

test('a removed component does not render, whether its state changes just before or afterwards', async () => {
  const probe = stateful('a');
  const page = show(html`<p><${probe.Component} /></p>`);
  probe.set('before');
  await page.update(null);
  probe.set('afterwards');
  await updated();
  assert.equal(probe.renders, 1);
});

test('refs and setters stay the same', async () => {
  const seen = new Set();
  const Component = () => { seen.add(useRef(1)).add(useState(1)[1]); };
  await show(html`<${Component} />`).update(html`<${Component} />`);
  assert.equal(seen.size, 2);
});

for (const useSomeEffect of [useLayoutEffect, useEffect]) {
  test(`${useSomeEffect.name} runs children first, after all clean-ups, and cleans up parents first on removal`, async () => {
    const log = [];
    function Logger({ name, children }) {
      useSomeEffect(() => {
        log.push(`run ${name}`);
        return () => log.push(`clean ${name}`);
      });
      return children;
    }
    const view = n => html`<${Logger} name="parent${n}"><${Logger} name="child${n}" /><//>`;
    const page = show(view(1));
    await page.update(view(2));
    await page.update(null);
    await nextTask();
    assert.deepEqual(log, [
      'run child1', 'run parent1', 'clean child1', 'clean parent1', 'run child2', 'run parent2', 'clean parent2', 'clean child2',
    ]);
  });
}

test('an effect runs again only when a dependency changes', async () => {
  const log = [];
  function Component({ value }) {
    useLayoutEffect(() => log.push('once'), []);
    useLayoutEffect(() => log.push(value), [value]);
  }
  const page = show(html`<${Component} value=${1} />`);
  for (const value of [1, 2, 2]) await page.update(html`<${Component} value=${value} />`);
  assert.deepEqual(log, ['once', 1, 2]);
});

test('a layout effect and its state are done when render returns, and useEffect comes later', async () => {
  function Early() {
    const [text, setText] = useState('a');
    useLayoutEffect(() => setText('b'), []);
    return text;
  }
  assert.equal(show(html`<${Early} />`).container.textContent, 'b');

  let hasRun = false;
  const Late = () => useEffect(() => { hasRun = true; }, []);
  show(html`<${Late} />`);
  await updated();
  assert.equal(hasRun, false);
  await nextTask();
  assert.equal(hasRun, true);
});

test('a layout effect and its clean-up find their element on the page', async () => {
  const connected = [];
  function Dialog() {
    const dialog = useRef();
    useLayoutEffect(() => {
      connected.push(dialog.current.isConnected);
      return () => connected.push(dialog.current.isConnected);
    }, []);
    return html`<dialog ref=${dialog} />`;
  }
  const page = show(null);
  await page.update(html`<div><${Dialog} /></div>`);
  await page.update(null);
  assert.deepEqual(connected, [true, true]);
});

test('a component that throws shows the error, leaves the rest working, and recovers with its state', async () => {
  const effects = [];
  const probe = stateful('first', value => {
    useLayoutEffect(() => effects.push(value), [value]);
    if (value === 'bad') throw new Error('no figures');
    return value;
  });
  const page = show(html`<${probe.Component} />, old`);
  probe.set('bad');
  await page.update(html`<${probe.Component} />, new`);
  assert.equal(page.container.textContent, 'This part of the page failed: Error: no figures, new');
  assert.deepEqual(takeErrors(), ['no figures']);
  probe.set(value => `was ${value}`);
  await updated();
  assert.equal(page.container.textContent, 'was bad, new');
  assert.deepEqual(effects, ['first', 'was bad']);
});

test('an effect or a clean-up that throws does not stop the others', async () => {
  const log = [];
  function Component() {
    useLayoutEffect(() => { throw new Error('in the effect'); });
    useLayoutEffect(() => () => { throw new Error('in the clean-up'); });
    useLayoutEffect(() => () => log.push('cleaned'));
  }
  const page = show(html`<${Component} />`);
  await page.update(html`<${Component} />`);
  await page.update(null);
  assert.deepEqual(log, ['cleaned', 'cleaned']);
  assert.deepEqual(takeErrors(), ['in the effect', 'in the clean-up', 'in the effect', 'in the clean-up']);
});

test('an endless chain of updates is stopped, and the page goes on', async () => {
  function Restless() {
    const [count, setCount] = useState(0);
    useLayoutEffect(() => setCount(Math.min(count + 1, 1000)));
  }
  const page = show(html`<${Restless} />`);
  assert.match(takeErrors().join(), /^Stopped after 50 updates/);
  await page.update('fine');
  assert.equal(page.container.textContent, 'fine');
});

test('hooks that differ between renders are an error', async () => {
  const Component = ({ hooks }) => hooks.forEach(hook => hook());
  for (const hooks of [[], [useState], [useRef, useRef]]) {
    await show(html`<${Component} hooks=${[useRef]} />`).update(html`<${Component} hooks=${hooks} />`);
    assert.match(takeErrors().join(), /same hooks in the same order/);
  }
});

test('a hook outside a component throws', () => {
  assert.throws(() => useState(0), /only be called while a component renders/);
});
