// The nodes, the replicas that are being filled, and draining.
import { html } from './html.js';
import { BrokerSettings } from './brokerSettings.js';
import { ChangeDialog, Opener } from './change.js';
import { last } from './charts.js';
import { toneOf } from './clusterPicture.js';
import { bytes, count, duration, known, milliseconds, plural } from './format.js';
import { Health } from './health.js';
import { since } from './nodeWords.js';
import { Badge, Figure, Heading, Loaded, say, Section, Table } from './parts.js';

function Drain({ node }) {
  const [method, verb, done] = node.use
    ? ['DELETE', 'Use again', `Node ${node.id} is in normal use.`] : ['POST', 'Drain', `Node ${node.id} is being drained.`];
  const title = node.use ? `Use node ${node.id} again` : `Drain node ${node.id}`;
  return html`
    <${Opener} label=${verb} name=${title}>${close => html`
      <${ChangeDialog} title=${title} verb=${verb} onClose=${close} onDone=${() => say(done)}
        requestOf=${() => ({ method, path: `nodes/${node.id}/drain` })} />`}
    <//>`;
}

/** How much waits for compaction, which partition is being compacted, and when the last compaction ended. */
function compaction({ compaction: one, clock }) {
  if (!one || !(one.dirtyBytes || one.running || one.last)) return null; // There are no compacted topics.
  const doing = one.running ? `, compacts ${one.running}`
    : one.last ? `, ${one.last} done ${duration(Math.max(0, clock - one.lastEnd))} ago` : '';
  return bytes(one.dirtyBytes) + doing;
}

function NodeCard({ node, cluster, mayDrain }) {
  const report = node.report;
  const why = node.state === 'down' ? `unreachable ${since(node, cluster)}` : node.unfit?.problem ?? report?.problem ?? node.why;
  const facts = [
    ['Address', node.address],
    ['Rack', node.rack],
    ['Leads', html`<${Figure} value=${report?.leading} form=${value => plural(value, 'partition')} />`],
    ['Replicas', html`<${Figure} value=${report?.replicas} />`],
    ['Connections', html`<${Figure} value=${report?.connections} />`],
    ...!report ? [] : [
      ['Disk', html`
        <meter min="0" max=${report.diskTotal} value=${report.diskTotal - report.diskFree} high=${report.diskTotal * 0.85}
          aria-label="Used part of the disk" title=${report.directory} /> ${bytes(report.diskFree)} free`],
      ['Write-ahead log', bytes(report.walBytes)],
      ['To compact', compaction(report)],
      ['Disk sync, p99', milliseconds(last(report.samples.syncHigh))],
      ['Certificate', known(report.certificateDays) && `${count(report.certificateDays)} days left`],
      ['Running', `${duration(report.uptimeSeconds)}, version ${report.version}`],
    ],
  ];
  return html`
    <section class="card node" aria-label="Node ${node.id}">
      <div class="titled between">
        <div class="titled">
          <h2>Node ${node.id}</h2>
          <${Badge} kind=${toneOf(node)}>${node.state}<//>
          ${node.use && html`<${Badge} kind="note">${node.use}<//>`}
          ${node.unfit && html`<${Badge} kind="warn">${node.unfit.reason}<//>`}
          ${node.id === cluster.controller && html`<${Badge}>controller<//>`}
          ${node.id === cluster.self && cluster.nodes.length > 1 && html`<${Badge} title="This node serves the page">this one<//>`}
        </div>
        ${mayDrain && cluster.nodes.length > 1 && html`<${Drain} node=${node} />`}
      </div>
      ${why && html`<p class="soft">${why}</p>`}
      <dl class="list">${facts.filter(([, value]) => value).map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>
    </section>`;
}

function Transfers({ cluster }) {
  const all = cluster.nodes.flatMap(node =>
    (node.report?.transfers ?? []).filter(one => one.sending).map(one => ({ from: node.id, ...one })));
  const progress = one => one.waiting ? 'waits for its turn'
    : html`<progress max=${Math.max(1, one.total)} value=${one.done} aria-label="Sent" /> ${bytes(one.done)} of ${bytes(one.total)}`;
  return all.length > 0 && html`
    <${Section} title="Replicas being filled by snapshots">
      <${Table} name="Snapshots" rows=${all} keyOf=${one => `${one.partition} ${one.peer}`} columns=${[
        { title: 'Partition', kind: 'name', cell: one => one.partition },
        { title: 'From', cell: one => `node ${one.from}` },
        { title: 'To', cell: one => `node ${one.peer}` },
        { title: 'Progress', cell: progress },
        { title: 'Left', kind: 'n', cell: one => duration(one.remainingSeconds) },
      ]} />
    <//>`;
}

export const Nodes = ({ session, cluster, problems, params }) => html`
  <${Heading} title="Nodes" />
  <${Loaded} of=${cluster}>${report => html`
    <${Health} cluster=${cluster} problems=${problems} />
    <div class="nodes">
      ${report.nodes.map(node =>
        html`<${NodeCard} key=${node.id} node=${node} cluster=${report} mayDrain=${!session.refusal && session.may.includes('Alter')} />`)}
    </div>
    <${Transfers} cluster=${report} />
    <${BrokerSettings} session=${session} nodes=${report.nodes} params=${params} />`}
  <//>`;
