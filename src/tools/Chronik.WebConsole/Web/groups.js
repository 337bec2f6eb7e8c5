// The list of groups.
import { html } from './html.js';
import { link } from './address.js';
import { usePolled } from './api.js';
import { GroupFailures } from './failures.js';
import { count, duration } from './format.js';
import { Badge, Figure, Filter, Heading, Loaded, Pager, Soft, Table } from './parts.js';

const conditions = {
  Stuck: ['bad', 'stuck'], Behind: ['warn', 'behind'], Stopped: ['warn', 'stopped'], Watching: ['note', 'watching'],
  CatchingUp: ['note', 'catching up'], Rebalancing: ['warn', 'rebalancing'],
};

/** The condition of a group that is not fine. Otherwise the state in Kafka's word, as its tools show it. */
export function GroupState({ group: { state, condition, failures } }) {
  const failed = failures && html` <${GroupFailures} marks=${failures} />`;
  if (conditions[condition]) {
    const [kind, word] = conditions[condition];
    return html`<${Badge} kind="condition ${kind}" title="Kafka's tools show the state ${state}">${word}<//>${failed}`;
  }
  const [kind, title] = state === 'Stable' ? ['good', 'The members work'] : state === 'Empty' ? ['', 'No consumer is running'] : ['warn'];
  return html`<${Badge} kind=${failures && kind === 'good' ? '' : kind} title=${title}>${state}<//>${failed}`;
}

/** The lag as time, of a group or of one of its partitions. */
export const behindOf = ({ lag, behindSeconds }) => lag === 0 ? count(null) : duration(behindSeconds);

export const behindColumn = { title: 'Behind', kind: 'n changing', hint: 'The age of the oldest unread record', cell: behindOf };

function topicsOf({ topics = [] }) {
  const links = topics.slice(0, 3)
    .map((one, i) => [i ? ', ' : '', html`<a class="within" href=${link(['topics', one.topic])}>${one.topic}</a>`]);
  return [links, topics.length > 3 && html`<${Soft}> and ${count(topics.length - 3)} more<//>`];
}

export function GroupTable({ page, order, isShort, nothing = 'No consumer has joined a group yet.' }) {
  const silent = page.silent.length ? `node ${page.silent.join(', ')} does not answer` : 'a coordinator is not available at the moment';
  return html`
    ${page.isIncomplete && html`<p class="notice warn">Some groups may be missing: ${silent}.</p>`}
    <${Table} name="Groups" rows=${page.rows} keyOf=${group => group.id} order=${order}
      nothing=${page.isIncomplete ? 'No group is known.' : nothing}
      columns=${[
        { title: 'Group', kind: 'name', order: 'name',
          cell: group => html`
            <a href=${link(['groups', group.id])}>${group.id || '(empty id)'}</a>
            ${!isShort && group.reason && html`<small class="reason">${group.reason}</small>`}` },
        { title: 'State', kind: 'plain', order: 'condition', cell: group => html`<${GroupState} group=${group} />` },
        !isShort && { title: 'Kind', cell: group => group.kind },
        !isShort && { title: 'Reads', cell: topicsOf },
        !isShort && { title: 'Members', kind: 'n', cell: group => html`<${Figure} value=${group.members} />` },
        {
          title: 'Lag', kind: 'n changing', order: 'lag', hint: 'Records that the group has yet to read',
          cell: group => group.topics?.length === 0 ? count(null) : html`<${Figure} value=${group.lag} />`,
        },
        behindColumn,
      ]} />`;
}

export function Groups({ params }) {
  const { filter, order = 'condition', offset } = params;
  const page = usePolled('groups', { filter, order, offset });
  return html`
    <${Heading} title="Groups" />
    <div class="tools"><${Filter} value=${filter} label="Filter by id" /></div>
    <${Loaded} of=${page}>${data => html`
      <${GroupTable} page=${data} order=${order} nothing=${filter ? 'No group has such an id.' : undefined} /><${Pager} page=${data} />`}
    <//>`;
}
