// The tab of a topic with the records that wait for their time.
import { useState } from './hooks.js';
import { html } from './html.js';
import { link } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog } from './change.js';
import { moment, plural } from './format.js';
import { codeCell, placeOfRecord } from './keys.js';
import { Filter, Loaded, say, Table } from './parts.js';

/** @typedef {{partition: number, offset: number}} Place */
/** @typedef {import('./keys.js').Row & {key: import('./keys.js').Shown | null}} Content */
/** @typedef {{due: number, id?: string, record: Content}} WaitingRow */

/** @type {(topic: string, place: Place, text: string) => unknown} */
export const recordAnchor = (topic, place, text) => html`<a href=${link(['topics', topic], { open: placeOfRecord(place) })}>${text}</a>`;

/** @param {{record: Place}} row */
export const placeOfRow = row => placeOfRecord(row.record);

/** @type {(verb: string, place: Place, choose: (path: string) => void) => unknown} */
export const rowButton = (verb, place, choose) => html`
  <button aria-label="${verb} ${placeOfRecord(place)}" onClick=${() => choose(`/${place.partition}/${place.offset}`)}>${verb}</button>`;

/**
 * @param {string} topic
 * @param {((path: string) => void) | false} choose
 * @returns {({title: string, kind?: string, cell: (row: WaitingRow) => unknown} | false)[]}
 */
const waitingColumns = (topic, choose) => [
  { title: 'Due', kind: 'plain', cell: row => recordAnchor(topic, row.record, moment(row.due)) },
  { title: 'Partition', kind: 'n', cell: row => row.record.partition },
  { title: 'Offset', kind: 'n', cell: row => row.record.offset },
  { title: 'Id', cell: row => row.id ?? '–' },
  { title: 'Key', cell: row => codeCell(row.record.key) },
  { title: 'Value', cell: row => codeCell(row.record.value) },
  choose && { title: 'Action', kind: 'plain', cell: row => rowButton('Cancel', row.record, choose) },
];

/** @typedef {{total: number, rows: WaitingRow[], problems: string[], isIncomplete: boolean, searched: number | null}} WaitingList */

/** @type {(list: WaitingList) => string} */
function waitingCount({ total, isIncomplete }) {
  if (isIncomplete && !total) return 'Number of records unknown';
  return `${isIncomplete ? 'At least ' : ''}${plural(total, 'record')} to deliver`;
}

/** @type {(list: WaitingList, isOutdated: boolean) => string} */
function whyNoRow({ total, isIncomplete, searched }, isOutdated) {
  if (searched) return `No match among the next ${plural(searched, 'record')}.`;
  return total || isIncomplete || isOutdated ? 'It is not known at the moment which records wait.' : 'No record waits.';
}

/** @param {{topic: string, list: WaitingList, filter?: string}} props */
const MoreWaiting = ({ topic, list: { total, rows, searched }, filter }) => total > (searched ?? rows.length) && (searched === null
  ? html`<p class="soft">These are the next ones. <code>chronik schedule list</code> has more.</p>`
  : html`
    <p class="soft">
      The search has ended after ${plural(searched, 'record')}. You can <a class="within" href=${link(['topics', topic], { filter })}>search
      all records</a>, also the delivered and cancelled ones.
    </p>`);

/** @param {{topic: string, target: string, mayCancel: boolean, filter?: string}} props */
export function Waiting({ topic, target, mayCancel, filter }) {
  const path = `${topicPath(topic)}/waiting`;
  /** @type {{data?: WaitingList, error?: Error}} */
  const answer = usePolled(path, { filter }, filter ? 15 : 3);
  // The dialog is outside the table, because its row may leave at any moment.
  const [chosen, choose] = useState(/** @type {string | null} */ (null));
  return html`
    <div class="tools">
      <${Filter} value=${filter} label="Search id, key or value" />
      <a class="button" href=${link(['topics', target])}>Open ${target}</a>
      ${answer.data && !answer.error && html`<span>${waitingCount(answer.data)}</span>`}
    </div>
    <${Loaded} of=${answer}>${(/** @type {WaitingList} */ data) => html`
      ${data.problems.map(problem => html`<p class="notice bad">${problem}</p>`)}
      <${Table} name="Waiting records" rows=${data.rows} keyOf=${placeOfRow} columns=${waitingColumns(topic, mayCancel && choose)}
        nothing=${whyNoRow(data, !!answer.error)} />
      <${MoreWaiting} topic=${topic} list=${data} filter=${filter} />`}
    <//>
    ${chosen !== null && html`
      <${ChangeDialog} title="Cancel a waiting record" verb="Do not deliver" dismiss="Keep the record"
        requestOf=${() => ({ method: 'DELETE', path: path + chosen })}
        onDone=${() => say('The cancellation is written.')} onClose=${() => choose(null)} />`}`;
}
