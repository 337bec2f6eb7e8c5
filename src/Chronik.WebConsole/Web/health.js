// Lists the cluster's problems: since when, what clients notice, and what to do.
import { html } from './html.js';
import { clock, known, plural } from './format.js';

/** When a node last answered. */
export const since = node => known(node.heardAt) ? 'since ' + clock(node.heardAt * 1000) : 'since before this node started';

/** All problems: how serious each one is, its name, what clients notice, and what to do. */
export function findings(cluster) {
  const counts = cluster.partitions;
  const down = cluster.nodes.filter(node => node.state === 'down');
  const found = [];
  const add = (kind, what, clients, todo) => found.push({ kind, what, clients, todo });
  const start = down.length ? `Start node ${down.map(node => node.id).join(' and node ')}.` : null;
  for (const node of down) {
    add('bad', `Node ${node.id} cannot be reached ${since(node)}.`,
      'Connections to this node break. Clients go on with the other nodes by themselves.',
      `Start node ${node.id} again: it catches up by itself. Stop no other node before all partitions are in sync. `
      + `If it will not come back: chronik cluster remove ${node.id}`);
  }
  if (cluster.controller < 0) {
    add('bad', 'There is no controller.', 'Topics cannot be created or changed. Partitions that have a leader go on.',
      start || 'An election takes about a second. If it does not end, check the network between the nodes.');
  }
  if (counts.leaderless) {
    add('bad', plural(counts.leaderless, 'partition') + ' without a leader.', 'Producers and consumers of these partitions wait.',
      start || 'An election takes about a second. If it does not end, check the network between the nodes.');
  }
  if (counts.underMinIsr) {
    add('bad', plural(counts.underMinIsr, 'partition') + ' with too few replicas in sync.',
      'Writes with acks=all fail with NOT_ENOUGH_REPLICAS. Reads go on.', start || 'Wait: the replicas catch up by themselves.');
  }
  for (const node of cluster.nodes.filter(one => one.state === 'silent')) {
    add('warn', `Node ${node.id} ${node.why}. Its figures are missing.`, 'Its answers may be late.',
      'Open the page of that node, and read its log.');
  }
  for (const node of cluster.nodes.filter(one => one.report && one.report.problem)) {
    add('warn', `Node ${node.id}: ${node.report.problem}.`);
  }
  if (counts.underReplicated) {
    add('warn', plural(counts.underReplicated, 'partition') + ' with replicas out of sync.',
      'Nothing. But the loss of another node may stop writes or reads.', start || 'Wait: the replicas catch up by themselves.');
  }
  return found;
}

export function Health({ cluster }) {
  const counts = cluster.partitions;
  const found = findings(cluster);
  return html`
    <div class="findings" aria-live="polite">
      ${found.map(one => html`
        <div class="notice ${one.kind}">
          <b>${one.what}</b>
          ${one.clients && html`<p>Clients notice: ${one.clients}</p>`}
          ${one.todo && html`<p>What to do: ${one.todo}</p>`}
        </div>`)}
      ${!found.length && html`
        <p class="notice good">
          <b>All is well.</b> ${plural(cluster.nodes.length, 'node')} up${counts.all ? `, ${plural(counts.all, 'partition')} in sync` : ''}.
        </p>`}
      ${counts.moving > 0 && html`<p class="notice note">${plural(counts.moving, 'partition')} moving to other nodes.</p>`}
    </div>`;
}
