// The fields of a new topic that make it a schedule or a topic for dead letters, and the field for all other settings.
import { html } from './html.js';
import { Field } from './change.js';
import { readPairs } from './pairs.js';

/** @typedef {Record<string, string | null>} Settings */

export const MoreSettings = () => html`
  <label class="switch"><input name="letters" type="checkbox" />Take the dead letters of groups</label>
  <div class="fields">
    <${Field} label="Deliver later to" hint="another topic">
      <input name="target" maxlength="249" placeholder="none" autocomplete="off" spellcheck=${false} />
    <//>
    <${Field} label="Usual delay" hint="30s or 10m"><input name="delay" placeholder="none" autocomplete="off" /><//>
  </div>
  <${Field} label="Other settings" hint="optional, one NAME=VALUE on each line">
    <textarea name="others" rows="2" placeholder="max.message.bytes=5MB" spellcheck=${false} />
  <//>`;

/** @type {(settings: Settings, fields: {letters?: string, target: string, delay: string, others: string}) => Settings} */
export function withMoreSettings(settings, { letters, target, delay, others }) {
  if (delay.trim() && !target.trim()) throw new Error('A delay needs a topic in "Deliver later to".');
  const chosen = new Map(Object.entries({
    ...settings, 'schedule.target': target.trim() || null, 'schedule.delay.ms': delay.trim() || null,
    'errors.deadletterqueue.group.enable': letters ? 'true' : null,
  }));
  for (const [name, value] of readPairs(others, 'NAME=VALUE')) {
    if (chosen.get(name)) throw new Error(`${name} is given twice: a field above sets it, too.`);
    chosen.set(name, value);
  }
  return Object.fromEntries(chosen);
}
