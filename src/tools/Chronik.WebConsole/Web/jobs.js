// The jobs of a share group by their state: as large figures, and as columns of its partitions.
import { html } from './html.js';
import { link } from './address.js';
import { count, duration, plural } from './format.js';
import { Figure } from './parts.js';

/**
 * @typedef {'waiting' | 'running' | 'retrying' | 'awaitingLetter' | 'dropped'} State
 * @typedef {Record<State, number> & {isPartial: boolean}} Jobs
 * @typedef {{jobs: ?Jobs, failures: ?import('./failures.js').Marks, lag: ?number, behindSeconds: ?number, memberCount: number}} Queue
 */

/** @param {{name: string, value?: number, isPartial?: boolean, note: string}} props */
const JobFigure = ({ name, value, isPartial, note }) => html`
  <div><dt>${name}</dt><dd>${isPartial && '≥ '}<${Figure} value=${value} /><small class="reason">${note}</small></dd></div>`;

/** @param {Queue} queue */
function Failed({ jobs, failures }) {
  const letters = failures?.openLetters ?? 0;
  const { dropped = 0, awaitingLetter = 0 } = jobs ?? {};
  const parts = [
    letters && plural(letters, 'open letter'), awaitingLetter && `${count(awaitingLetter)} awaiting a letter`,
    dropped && `${count(dropped)} dropped`,
  ];
  return html`
    <${JobFigure} name="Failed" value=${letters + awaitingLetter + dropped} isPartial=${!jobs || jobs.isPartial || failures?.isPartial}
      note=${parts.filter(Boolean).join(', ') || 'dead letters or dropped'} />`;
}

/** @param {{queue: Queue}} props */
export function JobFigures({ queue }) {
  const { jobs, lag, behindSeconds, memberCount } = queue;
  const isPartial = jobs?.isPartial;
  const age = lag && behindSeconds ? `, ${duration(behindSeconds)} behind` : '';
  return html`
    <dl class="facts group-facts">
      <${JobFigure} name="Waiting" value=${jobs?.waiting} isPartial=${isPartial} note="lag ${count(lag)}${age}" />
      <${JobFigure} name="Running" value=${jobs?.running} isPartial=${isPartial} note=${plural(memberCount, 'worker')} />
      <${JobFigure} name="Retrying" value=${jobs?.retrying} isPartial=${isPartial} note="between deliveries" />
      <${Failed} ...${queue} />
    </dl>`;
}

/** @type {(title: string, state: State) => object} */
const jobColumn = (title, state) => ({ title, kind: 'n', cell: (/** @type {{jobs: ?Jobs}} */ row) => count(row.jobs?.[state]) });

export const jobColumns = [jobColumn('Running', 'running'), jobColumn('Retrying', 'retrying'), jobColumn('Dropped', 'dropped')];

/** @param {{topic: string, partition: number, blocking: ?{offset: number, attempts: number, waiting: number}}} row */
const blockingCell = ({ topic, partition, blocking }) => blocking && html`
  <a href=${link(['topics', topic], { partition, from: blocking.offset })}>record ${count(blocking.offset)}</a>
  <small class="reason">${plural(blocking.attempts, 'attempt')}, ${count(blocking.waiting)} behind it</small>`;

/** For a group with order: the record that holds up most of its key. */
export const blockingColumn = { title: 'Blocked by', cell: blockingCell };
