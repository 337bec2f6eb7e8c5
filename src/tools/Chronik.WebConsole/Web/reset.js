// Resets the offsets of a group. The second step shows the old and the new offset of each partition.
import { useState } from './hooks.js';
import { html } from './html.js';
import { groupPlace } from './api.js';
import { ChangeDialog, Field } from './change.js';
import { count, fromField, known, plural, zone } from './format.js';
import { say, Table } from './parts.js';

const rowsMax = 100;

function effect({ from, to, start }) {
  if (!known(from)) return 'begins here';
  const next = Math.max(from, start); // Deleted records are not skipped.
  return next === to ? 'stays' : next > to ? `reads ${count(next - to)} again` : `skips ${count(to - next)}`;
}

function Offsets({ offsets }) {
  return html`
    <${Table} name="New offsets" rows=${offsets.slice(0, rowsMax)} keyOf=${row => `${row.topic}-${row.partition}`} columns=${[
      { title: 'Partition', kind: 'name', cell: row => `${row.topic}-${row.partition}` },
      { title: 'From', kind: 'n', cell: row => count(row.from) },
      { title: 'To', kind: 'n', cell: row => count(row.to) },
      { title: 'The group', cell: effect },
    ]} />
    ${offsets.length > rowsMax && html`<p class="soft">These are the first of ${plural(offsets.length, 'partition')}.</p>`}`;
}

export function ResetDialog({ group, onClose }) {
  const [kind, setKind] = useState('start');
  const requestOf = ({ offset, time, topic, partition }) => ({
    method: 'POST',
    ...groupPlace(group.id, '/reset'),
    body: { to: offset ?? fromField(time) ?? kind, topic: topic || null, partition: partition ? +partition : null },
  });
  return html`
    <${ChangeDialog} title="Reset the offsets of ${group.id}" verb="Reset" requestOf=${requestOf} onClose=${onClose}
      details=${plan => html`<${Offsets} offsets=${plan.offsets} />`} onDone=${() => say(`The offsets of ${group.id} are reset.`)}>
      ${group.memberCount > 0 && html`
        <p class="notice warn">
          The group has ${plural(group.memberCount, 'member')}. Stop its consumers first: they would overwrite the new offsets.
        </p>`}
      <${Field} label="Continue at">
        <select value=${kind} onChange=${event => setKind(event.target.value)}>
          <option value="start">The start: read everything again</option>
          <option value="end">The end: skip everything that waits</option>
          <option value="time">A time</option>
          <option value="offset">An offset</option>
        </select>
      <//>
      ${kind === 'time' && html`<${Field} label="Time" hint=${zone()}><input name="time" type="datetime-local" step="1" required /><//>`}
      ${kind === 'offset' && html`<${Field} label="Offset"><input name="offset" type="number" min="0" required /><//>`}
      <div class="fields wide">
        <${Field} label="Topic">
          <select name="topic">
            ${group.topics.length > 1 && html`<option value="">All its topics</option>`}
            ${group.topics.map(topic => html`<option>${topic}</option>`)}
          </select>
        <//>
        <${Field} label="Partition"><input name="partition" type="number" min="0" placeholder="all" /><//>
      </div>
    <//>`;
}
