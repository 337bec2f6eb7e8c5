// Every change takes two steps: the broker first says what will happen, and does it only when the user agrees.
import { useEffect, useLayoutEffect, useRef, useState } from './hooks.js';
import { html } from './html.js';
import { ask, refresh } from './api.js';
import { Command, Dialog, Problem } from './parts.js';

export const Field = ({ label, hint, children }) => html`
  <label class="field"><span>${label}${hint && html` <span class="soft">${hint}</span>`}</span>${children}</label>`;

/** The values of a form's fields, by name. */
export const valuesOf = form => Object.fromEntries(new FormData(form));

/**
 * The dialog of a change. Its children are the fields of the first step; without any, the dialog begins with the second step.
 * - requestOf(values) makes the request from the fields' values. It may throw an error for the user. The request's `secret` joins
 *   its body only in the second step.
 * - verb is the text of the button that makes the change.
 * - confirm is a name that the user must type first, for changes that destroy data.
 * - details(plan) shows more of what will happen.
 * - variants(plan, error) lists other forms of the change, each as a button's text and the values for requestOf.
 */
export function ChangeDialog({ title, verb, dismiss = 'Cancel', requestOf, confirm, details, variants, onDone, onClose, children }) {
  const [plan, setPlan] = useState(null);
  const [error, setError] = useState(null);
  const [isBusy, setBusy] = useState(false);
  const [typed, setTyped] = useState('');
  const steps = useRef();

  const attempt = work => async event => {
    event?.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(null);
    try { await work(event); } catch (failure) { setError(failure); }
    setBusy(false);
  };
  const propose = async values => {
    const asked = requestOf(values);
    setPlan({ asked, ...await ask({ ...asked, params: { ...asked.params, 'dry-run': true } }) });
  };
  const review = attempt(event => propose(event ? valuesOf(event.target) : {}));
  const apply = attempt(async () => {
    const { secret } = plan.asked;
    const done = await ask(secret ? { ...plan.asked, body: { ...plan.asked.body, ...secret } } : plan.asked);
    onClose();
    onDone(done, plan.asked);
    refresh();
  });

  useEffect(() => { if (!children) review(); }, []);
  useLayoutEffect(() => {
    steps.current.querySelector('form:not([hidden]) :is(input, textarea, select, [type=submit])')?.focus();
  }, [plan]);

  const cancel = html`<button type="button" onClick=${onClose}>${dismiss}</button>`;
  const others = variants?.(plan, error).map(([text, values]) => html`
    <button type="button" onClick=${attempt(() => propose(values))}>${text}</button>`);
  return html`
    <${Dialog} title=${title} onClose=${onClose}>
      <div ref=${steps} aria-busy=${isBusy}>
        ${children && html`
          <form hidden=${!!plan} onSubmit=${review}>
            ${children}
            ${!plan && html`<${Problem} error=${error} />`}
            <div class="actions">${cancel}<button type="submit" class="primary">Review</button></div>
          </form>`}
        ${!children && !plan && (error
          ? html`<${Problem} error=${error} /><div class="actions">${cancel}${others}</div>` : html`<p class="loading">Checking…</p>`)}
        ${plan && html`
          <form onSubmit=${apply}>
            <div id="plan">
              <p class="summary">${plan.summary}</p>
              ${plan.warnings.map(warning => html`<p class="notice warn">${warning}</p>`)}
            </div>
            ${details?.(plan)}
            ${plan.command && html`<p class="label">The same in a terminal</p><${Command} text=${plan.command} />`}
            ${confirm && html`
              <${Field} label="Type the name to confirm:" hint=${confirm}>
                <input autocomplete="off" aria-describedby="plan" value=${typed} onInput=${event => setTyped(event.target.value)} />
              <//>`}
            <${Problem} error=${error} />
            <div class="actions">
              ${children ? html`<button type="button" onClick=${() => { setPlan(null); setError(null); }}>Back</button>` : cancel}
              ${others}
              <button type="submit" class=${confirm ? 'danger' : 'primary'} aria-describedby="plan"
                disabled=${confirm && typed !== confirm}>
                ${isBusy ? 'Working…' : verb}
              </button>
            </div>
          </form>`}
      </div>
    <//>`;
}

/** A button that opens a dialog. Its child is a function that gets the way to close the dialog. */
export function Opener({ label, name, kind, children }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    <button class=${kind} aria-label=${name} onClick=${() => setOpen(true)}>${label}</button>
    ${isOpen && children(() => setOpen(false))}`;
}
