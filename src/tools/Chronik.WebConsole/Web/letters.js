// The tab of a topic with dead letters: finds the open ones, sends them back, and dismisses them.
import { useState } from './hooks.js';
import { html } from './html.js';
import { link, setParams } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog } from './change.js';
import { count, moment, plural } from './format.js';
import { codeCell, placeOfRecord } from './keys.js';
import { Badge, Filter, Loaded, say, Soft, Switch, Table } from './parts.js';
import { placeOfRow, recordAnchor, rowButton } from './queues.js';

/** @typedef {import('./queues.js').Place & {topic: string}} Origin */
/** @typedef {{cause?: string, exception?: string}} Reason */
/** @typedef {Reason & {origin?: Origin, group?: string, deliveries?: number, hasCopy: boolean, isHandled: boolean}} Letter */
/** @typedef {{letter: Letter, record: import('./queues.js').Content}} LetterRow */
/** @typedef {{count: number, byGroup: Record<string, number>, isPartial: boolean, doubt?: string}} Open */
/** @typedef {{rows: LetterRow[], hasMore: boolean, open: Open, ends: number[]}} LetterList */
/** @typedef {{title: string, verb: string, route: string, done: string}} Action */
/** @typedef {{action: Action, below: string, params?: object}} Chosen `below` is the path of one letter, or empty for all. */

const sendBack = { title: 'Send back', verb: 'Send', route: 'resend', done: 'Sent back.' };
const dismiss = { title: 'Dismiss without sending', verb: 'Dismiss', route: 'dismiss', done: 'Dismissed.' };

/**
 * The broker answers with status 409 if a group that has not failed may get a record. The user must then choose who gets it.
 * @type {(plan: {asked: {params: Record<string, unknown>}} | null, error: {status?: number} | null) => unknown[]}
 */
const groupChoices = (plan, error) => [
  error?.status === 409 && ['Only for the failed group', { 'only-failed-group': true }],
  !plan?.asked.params['all-groups'] && ['For all groups', { 'all-groups': true }],
].filter(Boolean);

/** @type {(row: LetterRow, choose: (chosen: Chosen) => void) => unknown} */
const letterButtons = ({ letter: { origin, isHandled }, record }, choose) => html`
  <div class="actions">
    ${origin && rowButton(
      isHandled ? 'Send again' : 'Send back', record, below => choose({ action: sendBack, below, params: { again: isHandled } }))}
    ${!isHandled && rowButton('Dismiss', record, below => choose({ action: dismiss, below }))}
  </div>`;

/** @param {Reason} reason */
const causeCell = ({ cause, exception }) => exception ? html`${exception}<small class="reason">${cause}</small>` : cause ?? '–';

/**
 * @param {string} topic
 * @param {boolean} hasState
 * @param {(chosen: Chosen) => void} choose
 * @returns {({title: string, kind?: string, cell: (row: LetterRow) => unknown} | false)[]}
 */
const letterColumns = (topic, hasState, choose) => [
  { title: 'Time', kind: 'plain whole', cell: row => recordAnchor(topic, row.record, moment(row.record.timestamp).slice(0, 19)) },
  {
    title: 'Origin', kind: 'unbroken',
    cell: ({ letter: { origin } }) => origin ? recordAnchor(origin.topic, origin, `${origin.topic}-${placeOfRecord(origin)}`) : '–',
  },
  {
    title: 'Group', kind: 'unbroken',
    cell: ({ letter: { group } }) => group ? html`<a href=${link(['groups', group])}>${group}</a>` : '–',
  },
  { title: 'Deliveries', kind: 'n', cell: row => row.letter.deliveries ?? '–' },
  { title: 'Cause', kind: 'plain cause', cell: row => causeCell(row.letter) },
  { title: 'Value', cell: row => codeCell(row.record.value) ?? html`<${Soft}>${row.letter.hasCopy ? 'tombstone' : 'not copied'}<//>` },
  hasState && { title: 'State', cell: row => row.letter.isHandled ? html`<${Badge}>handled<//>` : html`<${Badge} kind="warn">open<//>` },
  { title: 'Action', kind: 'plain', cell: row => letterButtons(row, choose) },
];

/** @param {{counts: Map<string, number>, more: string, group: string}} props */
const GroupChoice = ({ counts, more, group }) => html`
  <select aria-label="Group" onChange=${(/** @type {{target: HTMLSelectElement}} */ event) => setParams({ group: event.target.value })}>
    ${[...new Set(['', ...counts.keys(), group])].map(name => html`
      <option key=${name} value=${name} selected=${name === group}>
        ${name ? `${name} (${count(counts.get(name) ?? 0)}${more})` : 'All groups'}
      </option>`)}
  </select>`;

/** @type {(list: LetterList, isNarrowed: boolean) => string} */
function whyNoLetter(list, isNarrowed) {
  if (list.hasMore) return 'None of the newest letters matches.';
  return isNarrowed ? 'No letter matches.' : 'No letter is open. If letters cannot be written, the page of their group says why.';
}

/**
 * No setting shows that a topic has the letters of a subscription, or mirrored ones. So the tab Records looks at the headers.
 * @param {{topic: string, records: {headers?: {name: string}[]}[]}} props
 */
export function LettersLink({ topic, records }) {
  const hasLetters = records.some(record => record.headers?.some(({ name }) => name === 'chronik.topic' || name === '__dlq.errors.topic'));
  return hasLetters && html`
    <div class="tools"><a class="button" href=${link(['topics', topic, 'dead-letters'])}>Show as dead letters</a></div>`;
}

/** @param {{topic: string, params: Record<string, string | undefined>}} props */
export function DeadLetters({ topic, params }) {
  const { group = '', filter, handled } = params;
  const path = `${topicPath(topic)}/dead-letters`;
  const answer = usePolled(path, { group, filter, handled }, 5);
  // The dialog is outside the table, because its row may leave at any moment.
  const [chosen, choose] = useState(/** @type {Chosen | null} */ (null));
  const [refusals, setRefusals] = useState(/** @type {string[]} */ ([]));
  /** @type {Open | undefined} */
  const open = answer.data?.open;
  const counts = new Map(Object.entries(open?.byGroup ?? {}));
  const left = (group ? counts.get(group) : open?.count) ?? 0;

  /** @param {Action} action */
  const chooseAll = action => choose({ action, below: '', params: { group, ends: answer.data.ends.join() } });
  /** @type {(one: Chosen, groups: object) => object} */
  const requestOf = (one, groups) => ({
    method: 'POST', path: `${path}${one.below}/${one.action.route}`, body: {}, params: { ...one.params, ...groups },
  });
  /** @param {{warnings: string[]}} change Its first warning is the same for each run. The others say what went wrong in this one. */
  const finish = ({ warnings: [, ...problems] }) => {
    setRefusals(problems);
    say(problems.length ? 'Done, with warnings.' : chosen?.action.done);
  };
  // The buttons for all letters ignore the search, so they are hidden during one.
  return html`
    <div class="tools">
      <${Filter} value=${filter} label="Search the letters" />
      <${GroupChoice} counts=${counts} more=${open?.isPartial ? '+' : ''} group=${group} />
      <${Switch} name="handled" params=${params}>Handled letters, too<//>
    </div>
    ${[open?.doubt, ...refusals].filter(Boolean).map(text => html`<p class="notice warn">${text}</p>`)}
    <${Loaded} of=${answer}>${(/** @type {LetterList} */ list) => html`
      <div class="tools">
        <span>${list.open.isPartial && 'At least '}${plural(left, 'open letter')}${group && ` of ${group}`}</span>
        ${!filter && (left > 0 || list.open.isPartial) && html`
          <button onClick=${() => chooseAll(sendBack)}>Send all back</button>
          <button onClick=${() => chooseAll(dismiss)}>Dismiss all</button>`}
      </div>
      <${Table} name="Dead letters" rows=${list.rows} keyOf=${placeOfRow} columns=${letterColumns(topic, !!handled, choose)}
        nothing=${whyNoLetter(list, !!(filter || group))} />
      ${list.hasMore && html`
        <p class="soft">Older letters are left out. <code>chronik dead-letter list</code> has all, and the tab Records searches all.</p>`}`}
    <//>
    ${chosen && html`
      <${ChangeDialog} title=${chosen.action.title} verb=${chosen.action.verb} onDone=${finish} onClose=${() => choose(null)}
        variants=${chosen.action === sendBack ? groupChoices : undefined}
        requestOf=${(/** @type {object} */ groups) => requestOf(chosen, groups)} />`}`;
}
