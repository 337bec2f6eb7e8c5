import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Linter } from 'eslint';
import { parseTemplate } from '../../src/tools/Chronik.WebConsole/Web/htmlParser.js';
import { html, show, takeErrors } from './page.js';

const markupOf = content => show(content).container.innerHTML;

test('a template has elements, attributes, text and several roots', () => {
  assert.equal(
    markupOf(html`<p class="a ${'b'} ${null}c" title=${'t'} hidden>x ${1} > y<br /></p><hr/>`),
    '<p class="a b c" title="t" hidden="">x 1 &gt; y<br></p><hr>');
});

test('values stay text', () => {
  const markup = '"><img src=x onerror=alert(1)>&amp;\0';
  const page = show(html`<p title=${markup} lang="a${markup}">${markup}</p>`);
  assert.equal(page.findAll('*').length, 1);
  assert.deepEqual([page.find('p').textContent, page.find('p').title, page.find('p').lang], [markup, markup, `a${markup}`]);
});

test('JSON cannot pass for an element', () => {
  const page = show(html`<p>${JSON.parse(JSON.stringify(html`<img />`))}</p>`);
  assert.equal(page.find('img'), null);
  assert.deepEqual(takeErrors(), ['A value of type object cannot be shown']);
});

test('null, undefined, booleans and empty texts show nothing, but 0 does', () => {
  const page = show(html`${null}${undefined}${false}${true}${''}${[[], [0]]}`);
  assert.deepEqual([...page.container.childNodes].map(node => node.data), ['0']);
});

test('indentation is dropped, and spaces within a line stay', () => {
  assert.equal(markupOf(html`
    <b>a</b> <i> b </i>
    ${'c'}
    d e
  `), '<b>a</b> <i> b </i>cd e');
});

test('a component gets its props, later ones winning, and no key', () => {
  const { props, key } = html`<${() => null} a="1" b="1" ...${{ b: 2, c: 2 }} c=${3} d key=${0} />`;
  assert.deepEqual(props, { a: '1', b: 2, c: 3, d: true });
  assert.equal(key, 0);
});

test('children are missing, one value, or an array', () => {
  const Component = () => null;
  assert.equal(html`<${Component}>
    <//>`.props.children, undefined);
  assert.equal(html`<${Component}>${Math.abs}
    <//>`.props.children, Math.abs);
  assert.deepEqual(html`<${Component}>a${1}<//>`.props.children, ['a', 1]);
});

for (const [template, cause] of [
  [() => html`<p>a`, '</p> is missing: <p>a[here]'],
  [() => html`<p><input></p>`, 'expected </input>, found </p>'],
  [() => html`<p><//>`, 'expected </p>, found <//>'],
  [() => html`a</p>`, '</p> has no opening tag'],
  [() => html`<p>${1} < 2</p>`, 'expected a tag name after <: <p>${…} [here]< 2</p>'],
  [() => html`<!-- a -->`, 'expected a tag name after <'],
  [() => html`<p id=a />`, 'the attribute id needs a text in double quotes, or one value'],
  [() => html`<p id="a />`, 'the attribute id needs a text in double quotes, or one value'],
  [() => html`<p id=${1}px />`, 'expected an attribute or the end of the tag'],
  [() => html`<p ${'hidden'} />`, 'expected an attribute or the end of the tag'],
  [() => html`<p`, 'expected an attribute or the end of the tag'],
  [() => html`<${'script'} />`, '<${…}> needs a function, but got string'],
]) {
  test(`${template} throws with its cause`, () => {
    assert.throws(template, error => error.message.startsWith(`Invalid template: ${cause}`));
  });
}

// A template is parsed when it first runs, and no browser test reaches them all.
test('all templates of the console are valid', () => {
  const folder = new URL('../../src/tools/Chronik.WebConsole/Web/', import.meta.url);
  const templates = readdirSync(folder).filter(name => name.endsWith('.js'))
    .flatMap(name => templatesIn(readFileSync(new URL(name, folder), 'utf8')));
  assert.ok(templates.length > 100);
  for (const strings of templates) parseTemplate(strings);
});

/** The fixed strings of each tagged template in a module. ESLint parses it, and calls a rule for each. */
function templatesIn(source) {
  const found = [];
  const create = () => ({ TaggedTemplateExpression: ({ quasi }) => found.push(quasi.quasis.map(part => part.value.cooked)) });
  const config = { plugins: { test: { rules: { collect: { create } } } }, rules: { 'test/collect': 'error' } };
  assert.deepEqual(new Linter().verify(source, config), []);
  return found;
}
