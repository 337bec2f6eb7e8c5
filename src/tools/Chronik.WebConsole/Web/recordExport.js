// Saves all results of a search as a file. The page reads the file's last line first, because that says whether records are missing.
import { useEffect, useState } from './hooks.js';
import { html } from './html.js';
import { request, topicPath } from './api.js';
import { bytes } from './format.js';
import { Dialog, Problem, say } from './parts.js';

const tailBytes = 4096;
const downloadMilliseconds = 60000;

const kinds = [
  ['csv', 'CSV', 'For spreadsheets, with the columns of the list. Text that they would change or run, such as 0042, begins with \'.'],
  ['jsonl', 'JSON lines', 'All bytes, as chronik produce --json reads them. Records of aborted and open transactions are left out.'],
];

/**
 * Why a file lacks records; undefined if it is complete.
 * @param {Blob} file
 * @returns {Promise<string | undefined>}
 */
async function whatIsMissing(file) {
  const last = (await file.slice(-tailBytes).text()).trimEnd().split('\n').at(-1) ?? '';
  if (last.startsWith('{"incomplete":"')) return JSON.parse(last).incomplete;
  return /^INCOMPLETE,"([^"].*)"$/.exec(last)?.[1].replaceAll('""', '"');
}

/**
 * @param {Blob} file
 * @param {string} name
 */
function save(file, name) {
  const href = URL.createObjectURL(file);
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), downloadMilliseconds);
}

/** @param {{ topic: string, params: Record<string, string>, onClose: () => void }} props */
export function ExportDialog({ topic, params, onClose }) {
  const [format, setFormat] = useState('csv');
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState(/** @type {unknown} */ (null));
  const [stop] = useState(() => new AbortController());
  useEffect(() => () => stop.abort(), []);

  async function download() {
    const { from, filter, partition, columns, key, value } = params;
    const asked = { from, filter, partition, columns, key, value, format };
    const answer = await request({ path: topicPath(topic) + '/export', params: asked, body: undefined, signal: stop.signal });
    const file = await answer.blob().catch(() => Promise.reject(new Error('The broker has broken off the export. Nothing is saved.')));
    const missing = await whatIsMissing(file);
    const name = `${topic}${missing ? '-incomplete' : ''}.${format}`;
    save(file, name);
    if (missing) throw new Error(`${name} is incomplete. ${missing}`);
    onClose();
    say(`${name} has all results (${bytes(file.size)}).`);
  }

  /** @param {Event} event */
  const submit = async event => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(null);
    await download().catch(setError);
    setBusy(false);
  };
  return html`
    <${Dialog} title="Export the results" onClose=${onClose}>
      <form aria-busy=${isBusy} onSubmit=${submit}>
        <p>The file gets all results, also those that the list does not show yet. The oldest come first, and nothing is cut.</p>
        ${kinds.map(([name, title, meaning]) => html`
          <label class="option">
            <input type="radio" name="format" checked=${format === name} onChange=${() => setFormat(name)} />
            <span><b>${title}</b><span class="soft">${meaning}</span></span>
          </label>`)}
        <${Problem} error=${error} />
        <div class="actions">
          <button type="button" onClick=${onClose}>Cancel</button>
          <button type="submit" class="primary">${isBusy ? 'Exporting…' : 'Download'}</button>
        </div>
      </form>
    <//>`;
}
