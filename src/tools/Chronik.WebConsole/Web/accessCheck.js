// Answers "may this user do that, and by which rule?".
import { useLayoutEffect, useRef, useState } from './hooks.js';
import { html } from './html.js';
import { accessOf, AclFields, TextField } from './aclFields.js';
import { plainWords, resource } from './acls.js';
import { ask } from './api.js';
import { Opener, valuesOf } from './change.js';
import { Badge, Command, Dialog, Problem } from './parts.js';

/** @typedef {{operation: string, type: string, name: string, isAllowed: boolean, reason: string}} Decision */
/** @typedef {{isAllowed: boolean, summary: string, warnings: string[], rows: Decision[], command: string}} Answer */

/** @param {{answer: Answer}} props */
const Verdict = ({ answer }) => html`
  <p class="notice ${answer.isAllowed ? 'good' : 'bad'}"><b>${answer.summary}</b></p>
  <ul class="decisions">${answer.rows.map(row => html`
    <li>
      <${Badge} kind=${row.isAllowed ? 'good' : 'bad'}>${row.isAllowed ? 'allowed' : 'refused'}<//>
      <div>${plainWords(row.operation)} on ${resource(row)}<p class="soft">${row.reason}</p></div>
    </li>`)}
  </ul>
  ${answer.warnings.map(warning => html`<p class="notice warn">${warning}</p>`)}
  <p class="label">The same in a terminal</p>
  <${Command} text=${answer.command} />`;

/** @param {{users: string[], onClose: () => void}} props */
function CheckDialog({ users, onClose }) {
  const [result, setResult] = useState(/** @type {{answer?: Answer, error?: unknown}} */ ({}));
  const form = useRef(/** @type {HTMLFormElement | null} */ (null));
  const latest = useRef({});
  useLayoutEffect(() => form.current?.querySelector('input')?.focus(), []);

  // An answer must not stay beside another question.
  const forget = () => setResult(latest.current = {});
  const check = async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const question = latest.current = {};
    const values = /** @type {import('./aclFields.js').Values} */ (valuesOf(form.current));
    const found = await ask({ path: 'rights/check', params: accessOf(values) }).then(answer => ({ answer }), error => ({ error }));
    if (latest.current === question) setResult(found);
  };
  return html`
    <${Dialog} title="Check access" kind="growing" onClose=${onClose}>
      <form ref=${form} onSubmit=${check} onInput=${forget}>
        <${AclFields} users=${users} isCheck />
        <div class="fields">
          <${TextField} label="From IP" name="host" isOptional />
          <button type="submit" class="primary">Check</button>
        </div>
      </form>
      <${Problem} error=${result.error} />
      <div class="findings" role="status">${result.answer && html`<${Verdict} answer=${result.answer} />`}</div>
    <//>`;
}

/** @param {{users: string[]}} props */
export const CheckAccess = ({ users }) => html`
  <${Opener} label="Check access">${(/** @type {() => void} */ close) => html`<${CheckDialog} users=${users} onClose=${close} />`}<//>`;
