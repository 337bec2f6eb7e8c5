// Blocked schedules, dead letters and dropped records: the findings of the overview, and the badges of topics and groups.
import { html } from './html.js';
import { link } from './address.js';
import { count, duration, plural } from './format.js';
import { Badge } from './parts.js';

/**
 * @typedef {import('./outage.js').Finding} Finding
 * @typedef {{topic: string, group: string | null, waiting: number, cause: string | null}} Blocked
 * @typedef {{topic: string, group: string | null, count: number, isPartial: boolean, doubt: string | null}} Letters
 * @typedef {{topic: string, group: string, count: number, isPartial: boolean, ageSeconds: number}} Drops
 * @typedef {{isBlocked: boolean, openLetters: number, isPartial: boolean, dropped: number}} Marks
 */

const shownMax = 3;

/** @type {(topic: string, group?: string | null) => string} */
export const lettersLink = (topic, group) => link(['topics', topic, 'dead-letters'], { group });

/** @type {(row: Blocked) => Finding} */
const aboutBlocked = ({ topic, group, waiting, cause }) => ({
  kind: 'bad',
  what: group === null
    ? `The schedule ${topic} is blocked${waiting ? `, with ${plural(waiting, 'waiting record')}` : ''}.`
    : `The group ${group} cannot write ${plural(waiting, 'dead letter')} for ${topic}.`,
  more: cause ? `Cause: ${cause}` : `To see the cause, you need Read on ${topic}.`,
  href: link(group === null ? ['topics', topic, 'waiting'] : ['groups', group], {}),
});

/** @type {(row: Letters) => Finding} */
function aboutLetters({ topic, group, count, isPartial, doubt }) {
  const letters = (isPartial ? 'at least ' : '') + plural(count, 'open dead letter');
  return {
    kind: 'warn', what: group === null ? `The topic ${topic} has ${letters}.` : `The group ${group} has ${letters} in ${topic}.`,
    more: doubt ?? undefined, todo: 'Open the letters to see why the records failed. Then send them back, or dismiss them.',
    href: lettersLink(topic, group),
  };
}

/** @type {(row: Drops) => Finding} */
const aboutDrops = row => ({
  kind: 'warn',
  what: `The group ${row.group} has dropped ${row.isPartial ? 'at least ' : ''}`
    + `${plural(row.count, 'failed or expired record')} of ${row.topic}.`,
  more: `The last drop was ${duration(row.ageSeconds)} ago. This warning ends 24 h after it.`,
  todo: 'To keep failed records, a group needs the setting errors.deadletterqueue.topic.name. '
    + 'Records expire if their topic deletes them before the group has finished them: check its retention.',
  href: link(['groups', row.group, 'settings'], {}),
});

/** @type {(failures: {data?: {blocked: Blocked[], dropped?: Drops[], letters: Letters[], more: number}}) => Finding[]} */
export function findingsOfFailures({ data }) {
  if (!data) return [];
  const kinds = [data.blocked.map(aboutBlocked), (data.dropped ?? []).map(aboutDrops), data.letters.map(aboutLetters)];
  const shown = kinds.flatMap(all => all.slice(0, shownMax));
  const rest = kinds.flat().length + data.more - shown.length;
  const what = `Schedules and queues have ${plural(rest, 'more problem')}.`;
  return rest ? [...shown, { kind: 'warn', what, todo: 'This command lists more:', command: 'status' }] : shown;
}

/** @param {Marks} marks */
const LetterBadge = ({ openLetters, isPartial }) => openLetters > 0
  ? html`<${Badge} kind="warn" title="Neither sent back nor dismissed">${isPartial ? '≥ ' : ''}${plural(openLetters, 'dead letter')}<//>`
  : isPartial && html`<${Badge}>letters unknown<//>`;

/** @param {{topic: string, marks: Marks}} props */
export const TopicFailures = ({ topic, marks }) => marks.isBlocked
  ? html`<a class="within" href=${link(['topics', topic, 'waiting'], {})}><${Badge} kind="bad">delivery blocked<//></a>`
  : html`<a class="within" href=${lettersLink(topic)}><${LetterBadge} ...${marks} /></a>`;

/** @param {{marks: Marks}} props */
export const GroupFailures = ({ marks }) => html`
  ${marks.isBlocked ? html`<${Badge} kind="bad">letters blocked<//>` : html`<${LetterBadge} ...${marks} />`}
  ${marks.dropped > 0 && html` <${Badge} kind="warn" title="Expired, or failed without a letter">${count(marks.dropped)} dropped<//>`}`;
