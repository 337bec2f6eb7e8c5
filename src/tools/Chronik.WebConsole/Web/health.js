// Shows the problems of the cluster and its groups: since when, what clients notice, and what to do.
import { html } from './html.js';
import { link } from './address.js';
import { usePolled } from './api.js';
import { clock, count, plural } from './format.js';
import { Command } from './parts.js';

const namesMax = 6;

/** A command of the cluster names this node, so that a copy never changes another cluster. */
const withAddress = command => command.startsWith('chronik cluster ')
  ? `${command} --http ${location.protocol === 'https:' ? location.origin : location.host}` : command;

/** Names the first partitions without a leader. The broker lists those of internal topics last. */
function Leaderless({ total }) {
  const worst = { order: 'state', internal: true };
  const page = usePolled('partitions', { ...worst, limit: Math.min(total, namesMax) });
  const rows = (page.data?.rows ?? []).filter(row => row.trouble === 'Leaderless' && !row.isStarting).slice(0, total);
  const names = rows.map((row, i) =>
    [i ? ', ' : ': ', html`<a class="within" href=${link(['topics', row.topic, 'partitions'])}>${row.topic}-${row.partition}</a>`]);
  const rest = rows.length > 0 && total > rows.length
    && [' and ', html`<a class="within" href=${link(['partitions'], worst)}>${count(total - rows.length)} more</a>`];
  return html`${plural(total, 'partition')} ${total === 1 ? 'has' : 'have'} no leader${names}${rest}. `;
}

function Problem({ problem: { level, what, sinceMs, more, clients, advice, command, page }, leaderless }) {
  return html`
    <div class="notice finding ${level}">
      <b>${page ? html`<a class="within" href=${page}>${what}</a>` : what}${sinceMs && ` Last heard at ${clock(sinceMs)}.`}</b>
      ${(leaderless > 0 || !!more) && html`<p>${leaderless > 0 && html`<${Leaderless} total=${leaderless} />`}${more}</p>`}
      ${clients && html`<p><strong>Clients notice:</strong> ${clients}</p>`}
      ${advice && html`<p><strong>What to do:</strong> ${advice}</p>`}
      <${Command} text=${withAddress(command)} />
    </div>`;
}

function Well({ cluster: { nodes, partitions }, lacksGroups }) {
  const inSync = partitions.all - partitions.starting;
  const facts = [
    `${plural(nodes.length, 'node')} up`, partitions.starting > 0 && `${plural(partitions.starting, 'partition')} starting`,
    inSync > 0 && `all ${partitions.starting ? 'others' : 'partitions'} in sync`,
    partitions.moving > 0 && `${count(partitions.moving)} moving to other nodes`,
  ];
  const verdict = lacksGroups ? 'The nodes are well.' : 'All is well.';
  return html`<p class="notice good"><b>${verdict}</b> ${facts.filter(Boolean).join(', ')}.</p>`;
}

/** Without a present report of the cluster, nobody can say that all is well. */
export function Health({ cluster, problems, lacksGroups }) {
  const isWell = !problems.length && cluster.data && !cluster.error;
  return html`
    <div class="findings" aria-live="polite">
      ${problems.map(one => html`<${Problem} problem=${one} leaderless=${one.kind === 'outage' && cluster.data.partitions.leaderless} />`)}
      ${isWell && html`<${Well} cluster=${cluster.data} lacksGroups=${lacksGroups} />`}
    </div>`;
}

const isLoopback = host => /^(127\.|localhost$|\[::1\]$)/.test(host);

/** The only message while the node that serves the page does not answer. It links to the same view on the other nodes. */
export function NodeLost({ lastAt, session, cluster }) {
  // A browser on another machine cannot reach a console that listens on loopback.
  const isOpen = address => isLoopback(location.hostname) || !isLoopback(new URL(address).hostname);
  const others = (cluster?.nodes ?? []).filter(node => node.id !== cluster.self && node.report?.console && isOpen(node.report.console));
  const links = others.map((node, i) =>
    [i ? ', ' : ': ', html`<a class="within" href=${node.report.console + location.hash}>node ${node.id}</a>`]);
  const todo = others.length ? ['Start it again, or open another node', links, '.']
    : cluster?.nodes.length === 1 ? 'Start it again.' : 'Start it again. If it is part of a cluster, you can open another node.';
  return html`
    <div class="notice finding bad" role="alert">
      <b>${session ? `Node ${session.node}, which serves this page,` : 'The broker'} does not answer.</b>
      ${lastAt && html`<p>This is the state of ${clock(lastAt)}. The page goes on by itself when the node is back.</p>`}
      <p><strong>What to do:</strong> ${todo}</p>
    </div>`;
}
