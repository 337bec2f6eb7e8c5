// Gives the tests a DOM, and a way to show views in it.
import assert from 'node:assert/strict';
import { afterEach, beforeEach } from 'node:test';
import { JSDOM } from 'jsdom';
import { useState } from '../../src/tools/Chronik.WebConsole/Web/hooks.js';
import { html } from '../../src/tools/Chronik.WebConsole/Web/html.js';
import { render } from '../../src/tools/Chronik.WebConsole/Web/render.js';

export * from '../../src/tools/Chronik.WebConsole/Web/hooks.js';
export { html };

export const { window } = new JSDOM();
globalThis.document = window.document;

const loggedErrors = [];

/** Returns the messages of the errors that were logged. A test fails if it leaves any untaken. */
export const takeErrors = () => loggedErrors.splice(0).map(error => error.message);

beforeEach(context => context.mock.method(console, 'error', error => loggedErrors.push(error)));
afterEach(() => {
  document.body.replaceChildren();
  assert.deepEqual(takeErrors(), []);
});

/** Waits for the update after a change of state, but not for useEffect. */
export const updated = () => Promise.resolve();

/** Waits until useEffect has run. */
export const nextTask = () => new Promise(resolve => setTimeout(resolve));

/** Renders content into a new element. `update` replaces the content, as a parent component does. */
export function show(content) {
  const container = document.body.appendChild(document.createElement('div'));
  let setShown;
  function Root() {
    const [shown, set] = useState({ content });
    setShown = set;
    return shown.content;
  }
  render(html`<${Root} />`, container);
  return {
    container,
    find: selector => container.querySelector(selector),
    findAll: selector => [...container.querySelectorAll(selector)],
    update(next) {
      setShown({ content: next });
      return updated();
    },
  };
}

/** Returns the changes that the work makes to the DOM. */
export async function mutationsOf(work) {
  const records = [];
  const observer = new window.MutationObserver(some => records.push(...some));
  observer.observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
  await work();
  records.push(...observer.takeRecords());
  observer.disconnect();
  return records;
}
