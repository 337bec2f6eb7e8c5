// The list of topics, and creating one.
import { useEffect } from './hooks.js';
import { html } from './html.js';
import { go, link } from './address.js';
import { refresh, usePolled } from './api.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { TopicFailures } from './failures.js';
import { bytes, bytesPerSecond, count, known, perSecond } from './format.js';
import { MoreSettings, withMoreSettings } from './moreSettings.js';
import { rateHints, Trouble } from './partitions.js';
import { Badge, Figure, Filter, Heading, Loaded, Pager, say, Soft, Switch, Table } from './parts.js';

/** A number of the broker as the form takes it: in the largest unit that divides it. */
function inUnits(value, units, without) {
  if (!known(value)) return "the broker's default";
  if (value <= 0) return value < 0 ? without : '0';
  const [unit, size] = Object.entries(units).find(([, one]) => value % one === 0);
  return value / size + unit;
}

const times = { d: 86400000, h: 3600000, m: 60000, s: 1000, ms: 1 };
const sizes = { GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, '': 1 };

function settingsOf({ age, size, compact }) {
  const limits = { 'retention.ms': age.trim().replace(/^for ?ever$/i, '-1') || null, 'retention.bytes': size.trim() || null };
  if (!compact) return limits;
  // Compaction alone would ignore the limits.
  return { ...limits, 'cleanup.policy': Object.values(limits).some(Boolean) ? 'compact,delete' : 'compact' };
}

export function CreateTopic({ label, defaults }) {
  const requestOf = ({ name, partitions, replicas, ...keeping }) => ({
    method: 'POST',
    path: 'topics',
    body: { name: name.trim(), partitions: partitions ? +partitions : null, replicas: replicas ? +replicas : null,
      settings: withMoreSettings(settingsOf(keeping), keeping) },
  });
  const done = (_, { body }) => { say(`${body.name} is created.`); go(['topics', body.name]); };
  return html`
    <${Opener} label=${label} kind="primary">${close => html`
      <${ChangeDialog} title="Create a topic" verb="Create" requestOf=${requestOf} onDone=${done} onClose=${close}>
        <${Field} label="Name">
          <input name="name" required maxlength="249" placeholder="orders" autocomplete="off" spellcheck=${false} />
        <//>
        <div class="fields">
          <${Field} label="Partitions" hint="readers in parallel">
            <input name="partitions" type="number" min="1" placeholder=${defaults?.partitions} />
          <//>
          <${Field} label="Replicas" hint="copies of each">
            <input name="replicas" type="number" min="1" max="999" placeholder=${defaults?.replicas} />
          <//>
        </div>
        <div class="fields">
          <${Field} label="Keep for" hint="12h, 7d or forever">
            <input name="age" placeholder=${inUnits(defaults?.retentionMs, times, 'forever')} autocomplete="off" />
          <//>
          <${Field} label="Keep at most" hint="per partition: 1GB">
            <input name="size" placeholder=${inUnits(defaults?.retentionBytes, sizes, 'no limit')} autocomplete="off" />
          <//>
        </div>
        <label class="switch"><input name="compact" type="checkbox" />Compact: keep the last record of each key</label>
        <${MoreSettings} />
      <//>`}
    <//>`;
}

export const TopicState = ({ topic }) => html`
  ${(!topic.failures || topic.troubled > 0) && html`
    <${Trouble} trouble=${topic.trouble} isStarting=${topic.isStarting}
      before=${topic.troubled && topic.partitions > 1 ? `${count(topic.troubled)} ` : ''} />`}
  ${topic.failures && html` <${TopicFailures} topic=${topic.name} marks=${topic.failures} />`}`;

export const trafficHint = rateHints.recordsIn;

/** A rate needs two looks at a topic, and the answers of all its leaders. */
export const withoutTraffic = topic => known(topic.records) ? 'measuring' : 'unknown';

export const recordRate = topic => topic.recordsPerSecond ?? topic.perSecond?.recordsIn;

const traffic = topic => known(recordRate(topic)) ? perSecond(recordRate(topic)) : html`<${Soft}>${withoutTraffic(topic)}<//>`;

const byteColumn = (title, order, figure) => ({
  title, order, kind: 'n changing', hint: rateHints[figure],
  cell: topic => html`<${Figure} value=${topic.perSecond?.[figure]} form=${bytesPerSecond} />`,
});

export const recordsHint = 'The offsets from the start to the end. Compaction and transactions leave fewer records than that.';

export function TopicTable({ page, order, isShort, hasSizes, nothing = 'There is no topic yet.' }) {
  const name = topic => html`
    <div class="titled">
      <a href=${link(['topics', topic.name])}>${topic.name}</a>
      ${topic.isInternal && html`<${Badge}>internal<//>`}
      ${topic.isSchedule && html`<${Badge} kind="note" title="Delivers its records later to another topic">schedule<//>`}
    </div>`;
  return html`
    <${Table} name="Topics" rows=${page.rows} keyOf=${topic => topic.name} order=${order} nothing=${nothing} columns=${[
      { title: 'Topic', kind: 'name', order: 'name', cell: name },
      { title: 'State', kind: 'plain', cell: topic => html`<${TopicState} topic=${topic} />` },
      !isShort && { title: 'Partitions', kind: 'n', order: 'partitions', cell: topic => count(topic.partitions) },
      !isShort && { title: 'Replicas', kind: 'n', cell: topic => topic.replicas },
      { title: 'Records', kind: 'n', order: 'records', hint: recordsHint, cell: topic => html`<${Figure} value=${topic.records} />` },
      { title: 'Traffic', kind: 'n changing', order: 'traffic', hint: trafficHint, cell: traffic },
      hasSizes && !isShort && byteColumn('In', 'bytes-in', 'bytesIn'),
      hasSizes && !isShort && byteColumn('Out', 'bytes-out', 'bytesOut'),
      hasSizes && { title: 'Size', kind: 'n', order: 'size', cell: topic => html`<${Figure} value=${topic.bytes} form=${bytes} />` },
    ]} />`;
}

export function Topics({ session, params }) {
  const { filter, order = 'name', offset, internal } = params;
  const page = usePolled('topics', { filter, order, offset, internal });

  // The browser has asked for a password, so the session is another one now.
  useEffect(() => { if (session.refusal && page.data) refresh(); }, [!page.data]);
  return html`
    <${Heading} title="Topics">
      ${session.mayCreateTopics && !page.error && html`<${CreateTopic} label="Create topic" defaults=${page.data?.defaults} />`}
    <//>
    <div class="tools">
      <${Filter} value=${filter} label="Filter by name" />
      <${Switch} name="internal" params=${params}>Internal topics<//>
    </div>
    <${Loaded} of=${page}>${data => html`
      <${TopicTable} page=${data} order=${order} hasSizes=${session.isOperator}
        nothing=${filter ? 'No topic has such a name.' : undefined} />
      <${Pager} page=${data} />`}
    <//>`;
}
