// Two tabs of a topic: the records that wait for their time, and dead letters.
import { useState } from './hooks.js';
import { html } from './html.js';
import { link } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog } from './change.js';
import { moment, plural } from './format.js';
import { codeCell, placeOfRecord } from './keys.js';
import { Loaded, say, Soft, Table } from './parts.js';

/** @typedef {{partition: number, offset: number}} Place */
/** @typedef {import('./keys.js').Row & {key: import('./keys.js').Shown | null}} Content */
/** @typedef {{due: number, id?: string, record: Content}} WaitingRow */
/** @typedef {{origin?: Place & {topic: string}, group?: string, deliveries?: number, cause?: string, hasCopy: boolean}} Letter */
/** @typedef {{letter: Letter, record: Content}} LetterRow */

/** @type {(topic: string, place: Place, text: string) => unknown} */
const recordAnchor = (topic, place, text) => html`<a href=${link(['topics', topic], { open: placeOfRecord(place) })}>${text}</a>`;

/** @param {{record: Place}} row */
const placeOfRow = row => placeOfRecord(row.record);

/** @type {(verb: string, place: Place, choose: (path: string) => void) => unknown} */
const rowButton = (verb, place, choose) => html`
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

/**
 * @param {string} topic
 * @param {(path: string) => void} choose
 * @returns {{title: string, kind?: string, cell: (row: LetterRow) => unknown}[]}
 */
const letterColumns = (topic, choose) => [
  { title: 'Time', kind: 'plain', cell: row => recordAnchor(topic, row.record, moment(row.record.timestamp)) },
  {
    title: 'Origin',
    cell: ({ letter: { origin } }) => origin ? recordAnchor(origin.topic, origin, `${origin.topic}-${placeOfRecord(origin)}`) : '–',
  },
  { title: 'Group', cell: ({ letter: { group } }) => group ? html`<a href=${link(['groups', group])}>${group}</a>` : '–' },
  { title: 'Deliveries', kind: 'n', cell: row => row.letter.deliveries ?? '–' },
  { title: 'Cause', cell: row => row.letter.cause ?? '–' },
  { title: 'Value', cell: row => codeCell(row.record.value) ?? html`<${Soft}>${row.letter.hasCopy ? 'tombstone' : 'not copied'}<//>` },
  { title: 'Action', kind: 'plain', cell: row => row.letter.origin && rowButton('Send back', row.record, choose) },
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

/** @param {{topic: string}} props */
export function DeadLetters({ topic }) {
  const path = `${topicPath(topic)}/dead-letters`;
  const answer = usePolled(path);
  // The path of one letter; empty for all.
  const [chosen, choose] = useState(/** @type {string | null} */ (null));
  return html`
    <${Loaded} of=${answer}>${(/** @type {{rows: LetterRow[], hasMore: boolean}} */ data) => html`
      ${data.rows.length > 0 && html`<div class="tools"><button onClick=${() => choose('')}>Send all back</button></div>`}
      <${Table} name="Dead letters" rows=${data.rows} keyOf=${placeOfRow} columns=${letterColumns(topic, choose)}
        nothing="There is no dead letter. If letters cannot be written, the page of their group says why." />
      ${data.hasMore && html`<p class="soft">These are the newest letters. The tab Records has all.</p>`}`}
    <//>
    ${chosen !== null && html`
      <${ChangeDialog} title="Send back" verb="Send" requestOf=${() => ({ method: 'POST', path: `${path}${chosen}/resend`, body: {} })}
        onDone=${() => say('Sent back. The letters stay in this topic.')} onClose=${() => choose(null)} />`}`;
}
