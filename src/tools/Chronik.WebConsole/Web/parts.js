// The parts that several views share. Clients choose names and records, so all text goes through html, which never reads it as markup.
import { useEffect, useLayoutEffect, useRef, useState } from './hooks.js';
import { html } from './html.js';
import { linkWith, setParams } from './address.js';
import { clock, count, known } from './format.js';

export const rowsOfPage = 50;

export const Soft = ({ children }) => html`<span class="soft">${children}</span>`;

export const Badge = ({ kind = '', title, children }) => html`<span class="badge ${kind}" title=${title}>${children}</span>`;

/** A figure, or the word unknown. */
export const Figure = ({ value, form = count }) => known(value) ? form(value) : html`<${Soft}>unknown<//>`;

/** Shows a failure. Old data stays on the page, so the message says how old it is. */
export function Problem({ error, at }) {
  if (!error) return null;
  // The broker's messages mark commands with backticks.
  const text = error.message.split('`').map((part, i) => i % 2 ? html`<code>${part}</code>` : part);
  return html`<p class="notice bad" role="alert">${text}${at ? ` This is the state of ${clock(at)}.` : ''}</p>`;
}

/** Shows an answer of usePolled when it has come. The frame has the one message about a node that does not answer. */
export const Loaded = ({ of, children }) => html`
  ${of.error?.isNodeLost
    ? !of.data && html`<p class="card nothing">Not known at the moment.</p>` : html`<${Problem} error=${of.error} at=${of.at} />`}
  ${of.data ? children(of.data) : !of.error && html`<p class="loading">Loading…</p>`}`;

export function Heading({ title, above, beside, children }) {
  useEffect(() => { document.title = `${title} · Chronik`; }, [title]);
  return html`
    <div class="heading">
      <div>${above && html`<a class="above" href=${above.href}>${above.name}</a>`}<div class="titled"><h1>${title}</h1>${beside}</div></div>
      <div class="actions">${children}</div>
    </div>`;
}

export const Section = ({ title, children }) => html`<section aria-label=${title}><h2>${title}</h2>${children}</section>`;

/** A row of large figures. Each has a name, a value and a link. */
export const Facts = ({ facts }) => html`
  <dl class="facts">
    ${facts.filter(Boolean).map(({ name, value, href }) => html`<div><dt>${name}</dt><dd><a href=${href}>${value}</a></dd></div>`)}
  </dl>`;

/**
 * A table. A column has a title and a function for its cells. It may have a class (kind), an explanation (hint), and a name for sorting
 * (order). Each cell keeps its column's title, because a phone shows rows as cards.
 */
export function Table({ name, columns, rows, keyOf, order, nothing }) {
  if (!rows.length) return html`<p class="card nothing">${nothing}</p>`;
  const shown = columns.filter(Boolean);
  const direction = column => column.order !== order || !order ? null : order === 'name' ? 'ascending' : 'descending';
  return html`
    <div class="card"><table aria-label=${name}>
      <thead><tr>${shown.map(column => html`
        <th scope="col" class=${column.kind} title=${column.hint} aria-sort=${direction(column)}>
          ${column.order && order ? html`<a href=${linkWith({ order: column.order, offset: null })}>${column.title}</a>` : column.title}
        </th>`)}
      </tr></thead>
      <tbody>${rows.map(row => html`
        <tr key=${keyOf(row)}>
          ${shown.map(column => html`<td class=${column.kind} data-title=${column.title}>${column.cell(row)}</td>`)}
        </tr>`)}
      </tbody>
    </table></div>`;
}

/** Turns the pages of a list. The parameter with this name has the number of skipped rows. */
export function Pager({ page, name = 'offset' }) {
  if (page.total <= page.rows.length && !page.offset) return null;
  const end = page.offset + page.rows.length;
  const turn = by => () => setParams({ [name]: Math.max(0, page.offset + by) || null });
  return html`
    <div class="pager">
      <span>${page.rows.length ? `${count(page.offset + 1)}–${count(end)}` : 'None'} of ${count(page.total)}</span>
      <button disabled=${!page.offset} onClick=${turn(-rowsOfPage)}>Previous</button>
      <button disabled=${end >= page.total} onClick=${turn(rowsOfPage)}>Next</button>
    </div>`;
}

/**
 * The text of a field that follows the address. Returns the text, a way to change it, and a way to note that it goes into the address.
 * The address changes a moment later, and must not undo what the user has typed meanwhile.
 */
export function useDraft(value) {
  const [draft, setDraft] = useState(value);
  const sent = useRef(value);
  useLayoutEffect(() => { if (value !== sent.current) setDraft(sent.current = value); }, [value]);
  return [draft, setDraft, text => sent.current = text];
}

/** Filters a list while the user types. */
export function Filter({ value = '', label }) {
  const [draft, setDraft, sent] = useDraft(value);
  useLayoutEffect(() => {
    if (draft === value) return;
    const timer = setTimeout(() => setParams({ filter: sent(draft), offset: null }), 150);
    return () => clearTimeout(timer);
  }, [draft, value]);
  return html`
    <input type="search" aria-label=${label} placeholder=${label} maxlength="249" autocomplete="off" spellcheck=${false} value=${draft}
      onInput=${event => setDraft(event.target.value)} />`;
}

/** A checkbox for a parameter of the address. */
export const Switch = ({ name, params, children }) => html`
  <label class="switch">
    <input type="checkbox" checked=${!!params[name]} onChange=${event => setParams({ [name]: event.target.checked, offset: null })} />
    ${children}
  </label>`;

/** Browsers have a clipboard only on loopback and with TLS. */
export function Copy({ text, label }) {
  const [copied, setCopied] = useState(null);
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(text));
  return navigator.clipboard && html`
    <button type="button" class="quiet" aria-label=${label} onClick=${copy}>${copied === text ? 'Copied' : 'Copy'}</button>`;
}

/** A command. A line does not end inside an option. */
export const Command = ({ text }) => html`
  <div class="command">
    <code>${text.split(/(?<= )(--?[a-z-]{1,20})/).map((part, i) => i % 2 ? html`<span>${part}</span>` : part)}</code>
    <${Copy} text=${text} label="Copy the command" />
  </div>`;

/** A modal dialog. The browser keeps the focus inside, and closes it with Esc. */
export function Dialog({ title, kind = '', onClose, onKeyDown, children }) {
  const dialog = useRef();
  useLayoutEffect(() => {
    const opener = document.activeElement;
    const shown = dialog.current;
    shown.showModal();
    return () => { shown.close(); opener?.focus(); };
  }, []);
  const cancel = event => { event.preventDefault(); onClose(); };
  return html`
    <dialog ref=${dialog} class=${kind} aria-label=${title} onCancel=${cancel} onKeyDown=${onKeyDown}
      onClick=${event => kind === 'drawer' && event.target === dialog.current && onClose()}>
      <div class="inside">
        <div class="titled between"><h2>${title}</h2><button class="quiet close" aria-label="Close" onClick=${onClose}>×</button></div>
        ${children}
      </div>
    </dialog>`;
}

/** True if a key press is meant for a field or for the browser, and is no shortcut. */
export const isTyping = event => event.ctrlKey || event.metaKey || event.altKey || event.target.matches('input, textarea, select');

/** Tells the user that a change is done. */
export const say = text => dispatchEvent(new CustomEvent('say', { detail: text }));
