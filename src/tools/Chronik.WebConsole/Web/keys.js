// The tab of a topic with key.index: the last record of a key, and its history.
import { html } from './html.js';
import { link, linkWith, setParams } from './address.js';
import { topicPath, usePolled } from './api.js';
import { valuesOf } from './change.js';
import { moment } from './format.js';
import { Loaded, Switch, Table } from './parts.js';
import { Code, Marks } from './record.js';

/** @typedef {{text: string, isCut: boolean}} Shown */
/** @typedef {{partition: number, offset: number, timestamp: number, value: Shown | null, headers: {name: string, value: Shown}[]}} Row */

const cellLength = 300;

/** @param {Row} record */
export const headerOf = (record, /** @type {string} */ name) => record.headers.findLast(one => one.name === name)?.value?.text;

/** @param {Shown | null} shown */
export const codeCell = shown => shown && html`
  <code><${Code}
    shown=${{ ...shown, text: shown.text.slice(0, cellLength), isCut: shown.isCut || shown.text.length > cellLength }} /></code>`;

/** @param {{partition: number, offset: number}} record */
export const placeOfRecord = record => `${record.partition}@${record.offset}`;

/**
 * @param {string} topic
 * @param {boolean} hasVersions
 * @returns {({title: string, kind?: string, cell: (row: Row) => unknown} | false)[]}
 */
const keyColumns = (topic, hasVersions) => [
  {
    title: 'Time', kind: 'plain',
    cell: row => html`<a href=${link(['topics', topic], { open: placeOfRecord(row) })}>${moment(row.timestamp)}</a>`,
  },
  hasVersions && { title: 'Version', kind: 'n', cell: row => headerOf(row, 'chronik.version') ?? '–' },
  { title: 'Partition', kind: 'n', cell: row => row.partition },
  { title: 'Offset', kind: 'n', cell: row => row.offset },
  { title: 'Value', cell: row => html`<${Marks} record=${row} />${codeCell(row.value)}` },
];

/** @param {{topic: string, hasVersions: boolean, params: Record<string, string | undefined>}} props */
function KeyRecords({ topic, hasVersions, params }) {
  const asked = { id: params.id, 'key-type': params.type, history: !!params.history, after: params.history && params.after };
  /** @type {{data?: unknown, error?: {status: number, message: string}}} */
  const answer = usePolled(`${topicPath(topic)}/keys/-`, asked);
  if (answer.error?.status === 404) return html`<p class="card nothing">${answer.error.message}</p>`;
  return html`
    <${Loaded} of=${answer}>${(/** @type {{records: Row[], next: string | null}} */ data) => html`
      <${Table} name="Records of the key" rows=${data.records} keyOf=${placeOfRecord} columns=${keyColumns(topic, hasVersions)}
        nothing="There is no later record." />
      ${data.next && html`<div class="pager"><a class="button" href=${linkWith({ after: data.next })}>Later records</a></div>`}`}
    <//>`;
}

/** @param {Parameters<typeof KeyRecords>[0]} props */
export function Keys(props) {
  const { params } = props;
  const lookUp = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    setParams({ ...valuesOf(event.target), after: null });
  };
  return html`
    <form class="tools" onSubmit=${lookUp}>
      <input type="search" name="id" aria-label="Key" placeholder="Key" required spellcheck=${false} defaultValue=${params.id ?? ''} />
      <select aria-label="Type of the key" value=${params.type ?? 'text'}
        onChange=${(/** @type {{target: HTMLSelectElement}} */ event) => setParams({ type: event.target.value, after: null })}>
        ${['text', 'int32', 'int64', 'uuid', 'hex'].map(type => html`<option value=${type}>${type}</option>`)}
      </select>
      <button class="primary">Look up</button>
      <${Switch} name="history" params=${params}>History<//>
    </form>
    ${params.id ? html`<${KeyRecords} key=${params.id} ...${props} />`
      : html`<p class="card nothing">This topic has an index, so the records of a key are found without a search.</p>`}`;
}
