import assert from 'node:assert/strict';
import { test } from 'node:test';
import { html, mutationsOf, show, updated, useState, window } from './page.js';

const list = keys => html`<ul>${[...keys].map(key => html`<li key=${key} id=${key}><input />${key}</li>`)}</ul>`;

const movedIds = records => records.flatMap(record => [...record.removedNodes]).map(node => node.id);

/** All orders of all selections of the letters. */
const arrangements = letters =>
  ['', ...[...letters].flatMap(first => arrangements(letters.replace(first, '')).map(rest => first + rest))];

test('in any new order, rows keep their nodes and the focus', async () => {
  for (const focused of 'abcd') {
    for (const order of arrangements('abcdx').filter(one => one.includes(focused))) {
      const page = show(list('abcd'));
      const before = new Map(page.findAll('li').map(row => [row.id, row]));
      before.get(focused).firstChild.focus();
      await page.update(list(order));
      assert.equal(page.container.textContent, order);
      assert.ok(page.findAll('li').every(row => row.id === 'x' || row === before.get(row.id)), order);
      assert.equal(document.activeElement.parentNode.id, focused, order);
      page.container.remove();
    }
  }
});

test('selected text stays selected when its row moves', async () => {
  const page = show(list('abc'));
  document.getSelection().setBaseAndExtent(page.find('#c').lastChild, 0, page.find('#c').lastChild, 1);
  await page.update(list('cab'));
  assert.equal(document.getSelection().toString(), 'c');
});

for (const [order, moved] of [['xyabcde', []], ['eabcd', ['e']], ['bcdea', ['a']], ['abde', ['c']]]) {
  test(`from abcde to ${order}, the other rows stay where they are`, async () => {
    const page = show(list('abcde'));
    assert.deepEqual(movedIds(await mutationsOf(() => page.update(list(order)))), moved);
  });
}

test('rows are moved with moveBefore where the browser has it', async context => {
  const page = show(list('abc'));
  const moveBefore = context.mock.fn(window.Node.prototype.insertBefore);
  page.find('ul').moveBefore = moveBefore;
  await page.update(list('xcab'));
  assert.deepEqual(moveBefore.mock.calls.map(call => call.arguments[0].id), ['c']);
});

test('a component with several roots moves with its state, and a new key resets the state', async () => {
  let created = 0;
  const Row = ({ name }) => html`<dt>${name}</dt><dd>${useState(() => ++created)[0]}</dd>`;
  const view = names => [...names].map(name => html`<${Row} key=${name} name=${name} />`);
  const page = show(view('abc'));
  await page.update(view('cxa'));
  assert.equal(page.container.textContent, 'c3x4a1');
});

test('a key that occurs twice still gives two rows', async () => {
  const page = show(list('aab'));
  await page.update(list('baaa'));
  assert.equal(page.container.textContent, 'baaa');
  await page.update(list('a'));
  assert.equal(page.container.textContent, 'a');
});

test('a child without a key does not take the node of one with a key', async () => {
  const page = show([html`<p key=${0} />`]);
  const keyed = page.find('p');
  await page.update([html`<p />`, html`<p key=${0} />`]);
  assert.deepEqual(page.findAll('p').map(one => one === keyed), [false, true]);
});

test('a condition or a list before a field does not replace the field', async () => {
  const view = count => html`${count > 0 && html`<input />`}${Array(count).fill(html`<input />`)}<input id="field" />`;
  const page = show(view(0));
  const field = page.find('#field');
  await page.update(view(2));
  assert.equal(page.findAll('input').indexOf(field), 3);
  await page.update(view(0));
  assert.equal(page.findAll('input').indexOf(field), 0);
});

test('a child can change its kind', async () => {
  const page = show(null);
  for (const [child, markup] of [['a', 'a'], [html`<b />`, '<b></b>'], [html`<i />`, '<i></i>'], [[1, 2], '12'], [null, ''], [3, '3']]) {
    await page.update(html`(${child})`);
    assert.equal(page.container.innerHTML, `(${markup})`);
  }
});

// Counts the steps through the DOM, because times depend on the machine.
test('10,000 rows take a linear number of steps, also when each changes its own state', async context => {
  const keys = Array.from({ length: 10_000 }, (_, index) => index);
  const setters = [];
  function Row({ index }) {
    const [text, setText] = useState('a');
    setters[index] = setText;
    return text;
  }
  const view = order => order.map(index => html`<${Row} key=${index} index=${index} />`);
  const page = show(view(keys));

  let steps = 0;
  const original = Object.getOwnPropertyDescriptor(window.Node.prototype, 'nextSibling');
  context.after(() => Object.defineProperty(window.Node.prototype, 'nextSibling', original));
  Object.defineProperty(window.Node.prototype, 'nextSibling', {
    get() {
      assert.ok(++steps < 5 * keys.length, 'too many steps');
      return original.get.call(this);
    },
  });
  for (const setText of setters) setText('b');
  await updated();
  setters[0]('c');
  await page.update(view([...keys.slice(1), 0]));
  assert.equal(page.container.textContent, 'b'.repeat(9_999) + 'c');
});
