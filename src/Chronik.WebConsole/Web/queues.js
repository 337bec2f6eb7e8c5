// The tab of a topic with the records that wait for their time.
import { useState } from './hooks.js';
import { html } from './html.js';
import { link } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog } from './change.js';
import { moment, plural } from './format.js';
import { codeCell, placeOfRecord } from './keys.js';
import { Loaded, say, Table } from './parts.js';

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

/** @param {{topic: string, target: string, mayCancel: boolean}} props */
export function Waiting({ topic, target, mayCancel }) {
  const path = `${topicPath(topic)}/waiting`;
  const answer = usePolled(path);
  // The dialog is outside the table, because its row may leave at any moment.
  const [chosen, choose] = useState(/** @type {string | null} */ (null));
  return html`
    <${Loaded} of=${answer}>${(/** @type {{total: number, rows: WaitingRow[], problems: string[]}} */ data) => html`
      ${data.problems.map(problem => html`<p class="notice bad">${problem}</p>`)}
      <div class="tools">
        <span>${plural(data.total, 'record')} to deliver</span><a class="button" href=${link(['topics', target])}>Open ${target}</a>
      </div>
      <${Table} name="Waiting records" rows=${data.rows} keyOf=${placeOfRow} columns=${waitingColumns(topic, mayCancel && choose)}
        nothing="No record waits." />
      ${data.total > data.rows.length && html`<p class="soft">These are the next ones. <code>chronik schedule list</code> has more.</p>`}`}
    <//>
    ${chosen !== null && html`
      <${ChangeDialog} title="Cancel a waiting record" verb="Do not deliver" requestOf=${() => ({ method: 'DELETE', path: path + chosen })}
        onDone=${() => say('The cancellation is written.')} onClose=${() => choose(null)} />`}`;
}
