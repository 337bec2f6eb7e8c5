// The fields that send a record for later: its time, and the id by which it is replaced or cancelled.
import { html } from './html.js';
import { Field } from './change.js';
import { fromField, showsUtc } from './format.js';

/** @typedef {{after?: string, at?: string, scheduleId?: string}} Fields */
/** @typedef {{key: string, value?: string | null}} Header */

const idHeader = 'chronik.schedule.id';

export const LaterFields = () => html`
  <div class="fields">
    <${Field} label="Deliver in" hint="30s, 10m, 2h or 3d"><input name="after" placeholder="the topic's delay" autocomplete="off" /><//>
    <${Field} label="Or at" hint=${showsUtc() ? 'UTC' : 'local time'}><input name="at" type="datetime-local" /><//>
  </div>
  <${Field} label="Id" hint="optional; replaces the waiting record with this id">
    <input name="scheduleId" autocomplete="off" spellcheck=${false} />
  <//>`;

/** @type {(fields: Fields) => Record<string, string | undefined>} */
export function laterParams({ after = '', at }) {
  const delay = after.trim().replace(/ +(?=[a-z]$)/, '');
  if (delay && at) throw new Error('Give either a delay or a time.');
  // The node would read a time in its own zone, which may differ from the browser's.
  if (/[:-]/.test(delay)) throw new Error(`${delay} is no delay such as 10m. Put a time into "Or at".`);
  return { 'deliver-at': delay || fromField(at) };
}

/** @type {(headers: Header[], fields: Fields) => Header[]} */
export const withScheduleId = (headers, { scheduleId }) =>
  scheduleId ? [...headers.filter(one => one.key !== idHeader), { key: idHeader, value: scheduleId }] : headers;
