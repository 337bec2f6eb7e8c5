// The list of topics, and creating one.
import { useEffect } from './hooks.js';
import { html } from './html.js';
import { go, link } from './address.js';
import { refresh, usePolled } from './api.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { bytes, count } from './format.js';
import { Trouble } from './partitions.js';
import { Badge, Figure, Filter, Heading, Loaded, Pager, say, Switch, Table } from './parts.js';

const day = 86400000;

const keeping = [
  ["As long as the broker's default", {}],
  ['For a day', { 'retention.ms': `${day}` }],
  ['For 30 days', { 'retention.ms': `${30 * day}` }],
  ['For ever', { 'retention.ms': '-1' }],
  ['The last record of each key (compacted)', { 'cleanup.policy': 'compact' }],
];

export function CreateTopic({ label }) {
  const requestOf = ({ name, partitions, replicas, keep }) => ({
    method: 'POST',
    path: 'topics',
    body: { name: name.trim(), partitions: partitions ? +partitions : null, replicas: replicas ? +replicas : null,
      settings: keeping[keep][1] },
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
            <input name="partitions" type="number" min="1" placeholder="default" />
          <//>
          <${Field} label="Replicas" hint="copies of each">
            <input name="replicas" type="number" min="1" max="999" placeholder="default" />
          <//>
        </div>
        <${Field} label="Keep records">
          <select name="keep">${keeping.map(([text], i) => html`<option value=${i}>${text}</option>`)}</select>
        <//>
      <//>`}
    <//>`;
}

export const TopicState = ({ topic }) =>
  html`<${Trouble} trouble=${topic.trouble} before=${topic.troubled && topic.partitions > 1 ? `${count(topic.troubled)} ` : ''} />`;

export const recordsHint = 'The offsets from the start to the end. Compaction and transactions leave fewer records than that.';

export function TopicTable({ page, order, isShort, hasSizes, nothing = 'There is no topic yet.' }) {
  const name = topic => html`<a href=${link(['topics', topic.name])}>${topic.name}</a> ${topic.isInternal && html`<${Badge}>internal<//>`}`;
  return html`
    <${Table} name="Topics" rows=${page.rows} keyOf=${topic => topic.name} order=${order} nothing=${nothing} columns=${[
      { title: 'Topic', kind: 'name', order: 'name', cell: name },
      { title: 'State', kind: 'plain', cell: topic => html`<${TopicState} topic=${topic} />` },
      !isShort && { title: 'Partitions', kind: 'n', order: 'partitions', cell: topic => count(topic.partitions) },
      !isShort && { title: 'Replicas', kind: 'n', cell: topic => topic.replicas },
      { title: 'Records', kind: 'n', order: 'records', hint: recordsHint, cell: topic => html`<${Figure} value=${topic.records} />` },
      hasSizes && { title: 'Size', kind: 'n', order: 'size', cell: topic => html`<${Figure} value=${topic.bytes} form=${bytes} />` },
    ]} />`;
}

export function Topics({ session, params }) {
  const { filter, order = 'name', offset, internal } = params;
  const page = usePolled('topics', { filter, order, offset, internal });

  // The browser has asked for a password, so the session is another one now.
  useEffect(() => { if (session.refusal && page.data) refresh(); }, [!page.data]);
  return html`
    <${Heading} title="Topics">${session.mayCreateTopics && !page.error && html`<${CreateTopic} label="Create topic" />`}<//>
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
