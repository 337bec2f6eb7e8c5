// The partitions of the whole cluster, or of one topic.
import { html } from './html.js';
import { link } from './address.js';
import { topicPath, usePolled } from './api.js';
import { bytes, bytesPerSecond, perSecond, plural } from './format.js';
import { Badge, Figure, Filter, Heading, Loaded, Pager, Soft, Switch, Table } from './parts.js';

const troubles = {
  None: ['good', 'in sync'], Moving: ['note', 'moving'], UnderReplicated: ['warn', 'under-replicated'],
  UnderMinIsr: ['bad', 'not writable'],
  Leaderless: ['bad', 'not available'],
};

/** The state of a partition, or the worst one of a topic. */
export function Trouble({ trouble, isStarting, before = '' }) {
  const [kind, word] = isStarting ? ['note', 'starting'] : troubles[trouble] ?? ['warn', trouble];
  return html`<${Badge} kind=${kind}>${before}${word}<//>`;
}

/** The replicas, the preferred leader first. */
const replicas = row => row.replicas.map((id, i) =>
  [i ? ', ' : '', row.isr.includes(id) ? id : html`<s title="not in sync">${id}</s><span class="unseen"> (not in sync)</span>`]);

// Only users with Describe on the cluster get sizes and followers.
const figures = row => row.led?.size >= 0 ? row.led : null;
const lagOf = row => figures(row) && Math.max(0, ...row.led.followers.map(follower => follower.lag));

export const rateHints = {
  recordsIn: 'The records written each second, over the last 5 to 10 s',
  bytesIn: 'The bytes written each second, over the last 5 to 10 s',
  bytesOut: 'The bytes that consumers read each second, over the last 5 to 10 s',
};

const rateColumn = (title, order, figure, form) =>
  ({ title, order, kind: 'n', hint: rateHints[figure], cell: row => html`<${Figure} value=${row.perSecond?.[figure]} form=${form} />` });

const hot = row => row.isHot && html` <${Badge} kind="warn" title="Gets far more bytes than the other partitions of its topic">hot<//>`;

function PartitionTable({ page, topic, order, nothing }) {
  const records = row => link(['topics', row.topic], { partition: row.partition });
  const nameOf = row => topic ? `Partition ${row.partition}` : `${row.topic}-${row.partition}`;
  const hasRates = !!page.busiest;
  return html`
    ${page.total > page.rows.length && page.busiest?.length > 0 && html`
      <p class="brief">
        <span>Busiest:</span>
        ${page.busiest.map(row => html`
          <span>
            <a class="within" href=${records(row)}>${nameOf(row)}</a>
            ${` ${bytesPerSecond(row.perSecond.bytesIn + row.perSecond.bytesOut)}`}${hot(row)}
          </span>`)}
      </p>`}
    <${Table} name="Partitions" rows=${page.rows} keyOf=${row => `${row.topic}-${row.partition}`} order=${order}
      nothing=${nothing} columns=${[
      {
        title: 'Partition', kind: 'name', order: 'name',
        cell: row => html`<a href=${records(row)}>${nameOf(row)}</a>${hot(row)}`,
      },
      {
        title: 'State', kind: 'plain', order: 'state',
        cell: row => html`<${Trouble} trouble=${row.trouble} isStarting=${row.isStarting} /> <${Soft}>${!row.isStarting && row.why}<//>`,
      },
      { title: 'Leader', kind: 'whole', cell: row => row.leader < 0 ? 'none' : `node ${row.leader}` },
      { title: 'Replicas', kind: 'whole', cell: replicas },
      {
        title: 'Replica lag', kind: 'n', order: 'lag', hint: 'Records that the slowest replica has yet to copy',
        cell: row => html`<${Figure} value=${lagOf(row)} />`,
      },
      { title: 'Start', kind: 'n', hint: 'The first offset', cell: row => html`<${Figure} value=${row.led?.start} />` },
      { title: 'End', kind: 'n', hint: 'The offset of the next record', cell: row => html`<${Figure} value=${row.led?.end} />` },
      hasRates && rateColumn('Traffic', 'traffic', 'recordsIn', perSecond),
      hasRates && rateColumn('In', 'bytes-in', 'bytesIn', bytesPerSecond),
      hasRates && rateColumn('Out', 'bytes-out', 'bytesOut', bytesPerSecond),
      { title: 'Size', kind: 'n', order: 'size', cell: row => html`<${Figure} value=${figures(row)?.size} form=${bytes} />` },
    ]} />
    <${Pager} page=${page} />`;
}

/**
 * The broker finds problems only in the order of names.
 * @param {Record<string, string | undefined>} params
 */
const orderOf = ({ problems, order }) => problems ? null : order ?? 'name';

export function TopicPartitions({ name, params, children }) {
  const order = orderOf(params);
  const page = usePolled(topicPath(name) + '/partitions', { order, offset: params.offset, problems: params.problems });
  return html`
    <div class="tools between"><${Switch} name="problems" params=${params}>Only with problems<//>${children}</div>
    <${Loaded} of=${page}>${data => html`
      <${PartitionTable} page=${data} topic=${name} order=${data.busiest && order} nothing="No partition has a problem." />`}
    <//>`;
}

export function Partitions({ params }) {
  const { filter, offset, problems, internal } = params;
  const order = orderOf(params);
  const page = usePolled('partitions', { filter, order, offset, problems, internal });
  const nothing = problems ? 'No partition has a problem.' : filter ? 'No partition has such a name.' : 'There is no topic yet.';
  return html`
    <${Heading} title="Partitions" />
    <div class="tools">
      <${Filter} value=${filter} label="Filter by name" />
      <${Switch} name="problems" params=${params}>Only with problems<//>
      <${Switch} name="internal" params=${params}>
        Internal topics${page.data?.hidden > 0 && ` (${plural(page.data.hidden, 'partition')})`}
      <//>
    </div>
    <${Loaded} of=${page}>${data => html`<${PartitionTable} page=${data} order=${order} nothing=${nothing} />`}<//>`;
}
