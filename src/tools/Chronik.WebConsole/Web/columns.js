// Lets the user choose the fields that the list of records shows as columns. The choice is the parameter `columns` of the address.
import { useState } from './hooks.js';
import { html } from './html.js';
import { setParams } from './address.js';
import { Dialog } from './parts.js';

const chosenMax = 8;

/**
 * A name in quotes may have commas.
 * @param {string} [text]
 * @returns {string[]}
 */
const chosenColumns = (text = '') => (text.match(/(?:"[^"]*"|[^,])+/g) ?? []).map(name => name.trim()).filter(Boolean);

/**
 * `shown` are the columns of the list, with those of the filter. `fields` are the fields of its records.
 * @param {{ params: Record<string, string>, shown: string[], fields: string[], onClose: () => void }} props
 */
export function ColumnsDialog({ params, shown, fields, onClose }) {
  const [before] = useState(() => chosenColumns(params.columns));
  const [chosen, setChosen] = useState(before);
  const [typed, setTyped] = useState('');
  const fixed = shown.filter(name => !before.includes(name));
  const wanted = [...new Set([...chosen, ...chosenColumns(typed)])];
  const isTooMany = wanted.length > chosenMax;

  /** @param {string} name */
  const toggle = name => setChosen(chosen.includes(name) ? chosen.filter(one => one !== name) : [...chosen, name]);

  /** @param {Event & { target: HTMLInputElement }} event */
  const type = event => setTyped(event.target.value);

  /** @param {Event} event */
  const apply = event => {
    event.preventDefault();
    setParams({ columns: wanted.join(',') });
    onClose();
  };
  return html`
    <${Dialog} title="Columns" onClose=${onClose}>
      <form onSubmit=${apply}>
        <p class="soft">Choose fields and headers. Those of the filter are always shown.</p>
        <div class="choices">
          ${[...new Set([...fixed, ...fields, ...before])].map(name => html`
            <label key=${name} class="switch">
              <input type="checkbox" checked=${fixed.includes(name) || chosen.includes(name)} disabled=${fixed.includes(name)}
                onChange=${() => toggle(name)} />
              <code>${name}</code>
            </label>`)}
        </div>
        <label class="field">
          <span>Another field</span>
          <input autocomplete="off" spellcheck=${false} placeholder="items[0].sku" value=${typed} onInput=${type} />
        </label>
        ${isTooMany && html`<p class="notice warn" role="alert">Choose at most ${chosenMax} fields.</p>`}
        <div class="actions">
          <button type="button" onClick=${onClose}>Cancel</button>
          <button type="submit" class="primary" disabled=${isTooMany}>Show</button>
        </div>
      </form>
    <//>`;
}
