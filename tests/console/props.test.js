import assert from 'node:assert/strict';
import { test } from 'node:test';
import { html, mutationsOf, show, takeErrors, updated, useState, window } from './page.js';

test('attributes are changed and removed on the same element', async () => {
  const page = show(html`<a id="a" title="t" lang="en" download="file" />`);
  const link = page.find('a');
  await page.update(html`<a id="b" title=${null} tabindex=${0} download />`);
  assert.equal(link.outerHTML, '<a id="b" download="" tabindex="0"></a>');
});

test('an update without a change does not touch the DOM', async () => {
  const view = () => html`<p class="a" hidden style=${{ width: '1px' }} onClick=${() => {}}>a${[1, 2]}<progress value=${1} /></p>`;
  const page = show(view());
  assert.deepEqual(await mutationsOf(() => page.update(view())), []);
});

test('false removes a boolean attribute, and is written out for aria- and spellcheck', async () => {
  const view = value => html`<input disabled=${value} readonly=${value} aria-busy=${value} spellcheck=${value} />`;
  const page = show(view(true));
  assert.equal(page.container.innerHTML, '<input disabled="" readonly="" aria-busy="true" spellcheck="true">');
  await page.update(view(false));
  assert.equal(page.container.innerHTML, '<input aria-busy="false" spellcheck="false">');
});

test('0 and an empty text do not disable a button', () => {
  assert.deepEqual(show(html`<button disabled=${0} /><button disabled=${''} />`).findAll(':disabled'), []);
});

test('a style is set by its properties, never as an attribute', async context => {
  const setAttribute = context.mock.method(window.Element.prototype, 'setAttribute');
  const page = show(html`<p style=${{ width: '1px', marginTop: '2px' }} />`);
  assert.equal(page.find('p').style.cssText, 'width: 1px; margin-top: 2px;');
  await page.update(html`<p style=${{ width: '3px' }} />`);
  assert.equal(page.find('p').style.cssText, 'width: 3px;');
  await page.update(html`<p />`);
  assert.equal(page.find('p').style.cssText, '');
  assert.equal(setAttribute.mock.callCount(), 0);
});

test('a text as a style, a listener or a ref is refused, and the other props are set', () => {
  assert.equal(show(html`<p style="color: red" onclick="alert(1)" ref="a" id="b" />`).container.innerHTML, '<p id="b"></p>');
  assert.deepEqual(takeErrors().map(message => message.split(' ')[0]), ['style', 'onclick', 'ref']);
});

test('only the newest listener is called', async () => {
  const calls = [];
  const page = show(html`<p onKeyDown=${() => calls.push('first')} />`);
  const press = () => page.find('p').dispatchEvent(new window.Event('keydown'));
  press();
  await page.update(html`<p onKeyDown=${() => calls.push('second')} />`);
  press();
  await page.update(html`<p />`);
  press();
  assert.deepEqual(calls, ['first', 'second']);
});

test('SVG has its namespace and its capitals, also below a component', () => {
  const Line = () => html`<path class="line" />`;
  const page = show(html`<svg viewBox="0 0 1 1">${[html`<${Line} />`]}</svg><p />`);
  assert.deepEqual(page.findAll('*').map(element => element instanceof window.SVGElement), [true, true, false]);
  assert.equal(page.find('svg').outerHTML, '<svg viewBox="0 0 1 1"><path class="line"></path></svg>');
});

test('a ref follows its element, and is cleared with it', async () => {
  const [one, other] = [{}, {}];
  const page = show(html`<b ref=${one} /><i ref=${other} />`);
  await page.update(html`<b ref=${other} /><i ref=${one} />`);
  assert.deepEqual([one.current?.localName, other.current?.localName], ['i', 'b']);
  await page.update(null);
  assert.deepEqual([one.current, other.current], [null, null]);
});

for (const [name, view] of [['input', value => html`<input value=${value} />`], ['textarea', value => html`<textarea value=${value} />`]]) {
  test(`a controlled ${name} shows its value again after the user has changed it`, async () => {
    const page = show(view('a'));
    page.find(name).value = 'typed';
    await page.update(view('a'));
    assert.equal(page.find(name).value, 'a');
  });

  test(`a controlled ${name} is not written to when it has the value already`, async context => {
    const page = show(view('ac'));
    const field = page.find(name);
    field.focus();
    field.setRangeText('b', 1, 1, 'end');
    const write = context.mock.setter(Object.getPrototypeOf(field), 'value');
    await page.update(view('abc'));
    assert.equal(write.mock.callCount(), 0);
    assert.equal(field.selectionStart, 2);
    assert.equal(document.activeElement, field);
  });
}

test('a controlled checkbox follows its prop after a click', async () => {
  const view = () => html`<input type="checkbox" checked=${false} />`;
  const page = show(view());
  page.find('input').click();
  await page.update(view());
  assert.equal(page.find('input').checked, false);
});

test('a select has its value at once, and when a component adds the option later', async () => {
  let setValues;
  function Options() {
    const [values, set] = useState([0, 1]);
    setValues = set;
    return values.map(value => html`<option value=${value}>Partition ${value}</option>`);
  }
  const view = value => html`<select value=${value}><${Options} /></select>`;
  const page = show(view(1));
  assert.equal(page.find('select').value, '1');
  await page.update(view(2));
  setValues([0, 1, 2]);
  await updated();
  assert.equal(page.find('select').value, '2');
});

test('default values fill a field once, and edits survive updates', async () => {
  const view = () => html`<input defaultValue=${1} /><textarea defaultValue=${'a\nb'} /><input type="checkbox" defaultChecked=${true} />`;
  const page = show(view());
  const [input, textarea, checkbox] = page.findAll('*');
  assert.deepEqual([input.value, textarea.value, checkbox.checked], ['1', 'a\nb', true]);
  input.value = 'typed';
  checkbox.click();
  await page.update(view());
  assert.deepEqual([input.value, textarea.value, checkbox.checked], ['typed', 'a\nb', false]);
});
