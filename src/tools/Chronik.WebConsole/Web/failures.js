// Blocked schedules, dead letters and dropped records: the badges of topics and groups.
import { html } from './html.js';
import { link } from './address.js';
import { count, plural } from './format.js';
import { Badge } from './parts.js';

/** @typedef {{isBlocked: boolean, openLetters: number, isPartial: boolean, dropped: number}} Marks */

/** @type {(topic: string, group?: string | null) => string} */
export const lettersLink = (topic, group) => link(['topics', topic, 'dead-letters'], { group });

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
