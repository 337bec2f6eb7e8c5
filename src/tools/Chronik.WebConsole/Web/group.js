// One group: why it is behind, its lag over time, its partitions and its members.
import { html } from './html.js';
import { go, link } from './address.js';
import { groupPlace, usePolled } from './api.js';
import { ChangeDialog, Opener } from './change.js';
import { Chart } from './charts.js';
import { lettersLink } from './failures.js';
import { count, duration, known, moment, plural } from './format.js';
import { behindColumn, behindOf, GroupState } from './groups.js';
import { blockingColumn, jobColumns, JobFigures } from './jobs.js';
import { Badge, Figure, Heading, Loaded, Pager, say, Section, Soft, Table } from './parts.js';
import { QueueSettings } from './queueSettings.js';
import { ResetDialog } from './reset.js';
import { Workers } from './workers.js';

function Partitions({ group, order }) {
  const top = Math.max(1, ...group.rows.map(row => row.lag ?? 0));
  const records = row => link(['topics', row.topic], { partition: row.partition, from: row.lag > 0 ? row.committed ?? 'start' : null });
  const lag = row => html`
    ${row.lag > 0 && html`<span class="bar" style=${{ width: `${Math.max(2, 64 * row.lag / top)}px` }} />`}<${Figure} value=${row.lag} />`;
  return html`
    <${Table} name="Partitions" rows=${group.rows} keyOf=${row => `${row.topic}-${row.partition}`} order=${order}
      nothing="The group reads no partition." columns=${[
        {
          title: 'Partition', kind: 'name', order: 'name',
          cell: row => html`<a href=${records(row)} title="The records that the group reads next">${row.topic}-${row.partition}</a>`,
        },
        group.kind !== 'share' && { title: 'Read by', cell: row => row.client ?? html`<${Soft}>no member<//>` },
        {
          title: group.kind === 'share' ? 'First unfinished' : 'Committed', kind: 'n changing',
          cell: row => known(row.committed) ? count(row.committed) : html`<${Soft}>${known(row.lag) ? 'nothing' : 'unknown'}<//>`,
        },
        { title: 'End', kind: 'n changing', cell: row => html`<${Figure} value=${row.end} />` },
        { title: 'Lag', kind: 'n changing barred', order: 'lag', cell: lag },
        ...group.kind === 'share' ? jobColumns : [],
        group.rows.some(row => row.blocking) && blockingColumn,
        behindColumn,
      ]} />
    <${Pager} page=${group} />`;
}

function Members({ group }) {
  const nameOf = id => group.members.find(member => member.id === id)?.client ?? id;
  const reads = member => html`
    ${member.reads || html`<${Badge}>no partition<//>`}
    ${member.waitsFor.length > 0 && html` <${Badge} kind="warn">waits for ${member.waitsFor.map(nameOf).join(', ')}<//>`}`;
  return html`
    <${Table} name="Members" rows=${group.members} keyOf=${member => member.id} columns=${[
      { title: 'Client', kind: 'name', cell: member => html`${member.client}<br /><small class="soft">${member.id}</small>` },
      { title: 'Host', cell: member => member.host },
      { title: 'Reads', cell: reads },
      { title: 'Lag', kind: 'n changing', cell: member => member.reads ? html`<${Figure} value=${member.lag} />` : count(null) },
    ]} />
    ${group.memberCount > group.members.length && html`
      <p class="soft">These are the first of ${plural(group.memberCount, 'member')}.</p>`}`;
}

function Rebalances({ group: { rebalances = [] } }) {
  const client = row => row.member && html`${row.client}<br /><small class="soft">${row.member}</small>`;
  return rebalances.length > 0 && html`
    <${Section} title="Last rebalances">
      <${Table} name="Last rebalances" rows=${rebalances.map((row, place) => ({ ...row, place }))} keyOf=${row => row.place} columns=${[
        { title: 'Time', cell: row => moment(row.time) },
        { title: 'Cause', cell: row => row.cause },
        { title: 'Client', kind: 'name', cell: client },
        { title: 'Host', cell: row => row.host },
        { title: "Client's reason", cell: row => row.reason },
      ]} />
    <//>`;
}

function Figures({ group }) {
  const figures = [
    ['Records to read', count(group.lag)], ['Time behind', behindOf(group)], ['Members', count(group.memberCount)],
    ['Partitions', count(group.total)],
  ];
  return html`<dl class="facts group-facts">${figures.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

// The chart spans a minute, and would be mostly empty before.
const chartFromMs = 45000;

function LagChart({ history }) {
  const missingMs = chartFromMs - (history.at(-1).time - history[0].time);
  if (missingMs > 0) return html`<p class="soft">The node records the lag. A chart follows in ${duration(missingMs / 1000)}.</p>`;
  return html`
    <${Section} title="History">
      <${Chart} title="Lag, in records" form=${count} times=${history.map(one => one.time)}
        series=${[{ values: history.map(one => one.lag) }]} />
    <//>`;
}

const Findings = ({ id, findings, kind = '' }) => html`
  <div class="findings ${kind}">
    ${findings.map(one => html`
      <div class="notice ${one.level}">
        <b>${one.letterTopic ? html`<a class="within" href=${lettersLink(one.letterTopic, id)}>${one.text}</a>` : one.text}</b>
        ${one.advice && html`<p>${one.advice}</p>`}
      </div>`)}
  </div>`;

/** A share group may have hundreds of workers and partitions, so each list has its tab. */
function Queue({ group, tab, order, params }) {
  const tabs = [['', 'Workers'], ['partitions', 'Partitions'], ['settings', 'Settings']].map(([part, title]) =>
    html`<a href=${link(['groups', group.id, part].filter(Boolean))} aria-current=${tab === part ? 'page' : null}>${title}</a>`);
  const content = () => {
    if (tab === 'settings') return html`<${QueueSettings} group=${group} params=${params} />`;
    if (tab === 'partitions') return html`<${Partitions} group=${group} order=${order} />`;
    return html`<${Workers} group=${group} params=${params} /><${Rebalances} group=${group} /><${LagChart} history=${group.history} />`;
  };
  return html`
    <${JobFigures} queue=${group} />
    <${Findings} id=${group.id} findings=${group.findings} kind="calm" />
    <nav class="tabs" aria-label="Queue">${tabs}</nav>
    ${content()}`;
}

function DeleteDialog({ id, onClose }) {
  const done = () => {
    go(['groups']);
    say(`The group ${id} is deleted.`);
  };
  return html`
    <${ChangeDialog} title="Delete ${id}" verb="Delete" confirm=${id} onDone=${done} onClose=${onClose}
      requestOf=${() => ({ method: 'DELETE', ...groupPlace(id) })} />`;
}

export function Group({ parts: [, id, tab = ''], params }) {
  const { path, params: named } = groupPlace(id);
  const order = params.order ?? 'lag';
  const answer = usePolled(path, { ...named, order, offset: params.offset }, 2);
  const group = answer.data;
  const marks = group && html`<${GroupState} group=${group} /><${Badge} title="The kind of group">${group.kind}<//>`;
  return html`
    <${Heading} title=${id} above=${{ name: 'Groups', href: link(['groups']) }} beside=${marks}>
      ${group?.may.includes('Read') && group.topics.length > 0 && html`
        <${Opener} label="Reset offsets">${close => html`<${ResetDialog} group=${group} onClose=${close} />`}<//>`}
      ${group?.may.includes('Delete') && html`
        <${Opener} label="Delete group" kind="risky">${close => html`<${DeleteDialog} id=${id} onClose=${close} />`}<//>`}
    <//>
    <${Loaded} of=${answer}>${() => group.kind === 'share' ? html`<${Queue} ...${{ group, tab, order, params }} />` : html`
      <${Findings} id=${id} findings=${group.findings} />
      <${Figures} group=${group} />
      <${Section} title="Partitions"><${Partitions} group=${group} order=${order} /><//>
      ${group.memberCount > 0 && html`<${Section} title="Members"><${Members} group=${group} /><//>`}
      <${Rebalances} group=${group} />
      <${LagChart} history=${group.history} />`}
    <//>`;
}
