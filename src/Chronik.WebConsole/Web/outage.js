// Turns the report of the cluster into messages. An outage is one message, however many of its symptoms the report has.
import { backupFindings } from './backup.js';
import { clock, count, known, plural } from './format.js';
import { riskFindings } from './risks.js';
import { unfitFinding } from './unfit.js';

/**
 * @typedef {{id: number, state: string, why?: string, heardAt?: number, use?: string, rack?: string, address: string, leads: number,
 *   holds: number, unfit?: import('./unfit.js').Unfit, report?: {problem?: string, symptom?: string, console?: string}}} Node
 * @typedef {{all: number, leaderless: number, underMinIsr: number, underReplicated: number, moving: number, starting: number}} Counts
 * @typedef {{from: number, to: number, replicas: number}} Move
 * @typedef {{self: number, controller: number, nodes: Node[], partitions: Counts, moves: Move[],
 *   atRisk?: import('./risks.js').Risk[], atRiskCount?: number, backup?: import('./backup.js').Backup}} Cluster
 */

/**
 * @typedef {object} Finding
 * @property {string} kind bad or warn.
 * @property {string} what
 * @property {number} [leaderless] How many partitions have no leader. The message names the first ones.
 * @property {string} [more] The other symptoms.
 * @property {string} [clients] What clients notice.
 * @property {string} [todo]
 * @property {string} [command] A command of `chronik cluster`, which `todo` introduces.
 * @property {string} [href]
 */

/** @type {(words: unknown[]) => string} */
const listed = words => words.length > 1 ? `${words.slice(0, -1).join(', ')} and ${words.at(-1)}` : `${words[0]}`;

/** @type {(ids: number[]) => string} */
export const nodeNames = ids => `${ids.length > 1 ? 'nodes' : 'node'} ${listed(ids)}`;

/** @type {(nodes: Node[]) => string} */
const named = nodes => nodeNames(nodes.map(node => node.id));

/** @type {(text: string) => string} */
const sentence = text => text[0].toUpperCase() + text.slice(1).replace(/\.?$/, '.');

/** @type {(...parts: unknown[]) => string} */
const joined = (...parts) => parts.filter(Boolean).join(' ');

/** @type {(partitions: number) => string} */
export const partitionsHave = partitions => `${plural(partitions, 'partition')} ${partitions === 1 ? 'has' : 'have'}`;

/** @type {(node: Node, cluster: Cluster) => string} When a node last answered. */
export const since = (node, cluster) =>
  known(node.heardAt) ? `since ${clock(Number(node.heardAt) * 1000)}` : `since before node ${cluster.self} started`;

/** @type {(down: Node[], cluster: Cluster) => string} */
function unreachable(down, cluster) {
  const times = [...new Set(down.map(node => since(node, cluster)))];
  if (times.length === 1) return `${named(down)} ${down.length > 1 ? 'have' : 'has'} been unreachable ${times[0]}`;
  const each = times.map(time => `${named(down.filter(node => since(node, cluster) === time))} ${time}`);
  return `${down.length} nodes are unreachable: ${each.join(', ')}`;
}

/** @type {(node: Node) => boolean} True for a node that runs, but has found a fault in itself. */
const isIll = node => node.state !== 'down' && !!node.unfit && node.unfit.reason !== 'demoted';

/** @type {(cluster: Cluster) => Node[]} Nodes that run, but whose replicas may not catch up. */
const doubtful = ({ nodes }) => nodes.filter(node => isIll(node) || node.state === 'silent');

/** @type {(cluster: Cluster) => boolean} A standby has no vote. */
function hasMajority({ nodes }) {
  const voters = nodes.filter(node => node.use !== 'standby');
  return 2 * voters.filter(node => node.state !== 'down').length > voters.length;
}

/** @type {(down: Node[], cluster: Cluster) => string} */
function headline(down, cluster) {
  if (down.length) return sentence(unreachable(down, cluster));
  if (cluster.controller < 0) return 'There is no controller.';
  const { leaderless, underMinIsr } = cluster.partitions;
  return leaderless + underMinIsr > 0 ? 'Some partitions are not available.' : 'Some replicas are behind.';
}

/** @type {(down: Node[], cluster: Cluster) => string} */
function otherSymptoms(down, cluster) {
  const { underMinIsr, underReplicated } = cluster.partitions;
  const up = cluster.nodes.length - down.length;
  return joined(
    !hasMajority(cluster) && `The majority is gone: only ${up} of ${count(cluster.nodes.length)} nodes ${up > 1 ? 'are' : 'is'} up.`,
    down.length && cluster.controller < 0 && 'There is no controller.',
    underMinIsr && `${partitionsHave(underMinIsr)} too few replicas in sync.`,
    underReplicated && `${partitionsHave(underReplicated)} replicas out of sync.`);
}

/** @type {(down: Node[], cluster: Cluster) => string} */
function clientsNotice(down, cluster) {
  const { all, leaderless, underMinIsr } = cluster.partitions;
  const frozen = cluster.controller < 0 && 'Topics cannot be created or changed.';
  const waiting = 'Producers and consumers wait, and then time out.';

  // A node that is cut off cannot tell whether the others are down.
  const isCutOff = cluster.nodes.some(node => node.id === cluster.self && node.unfit?.reason === 'cut-off');
  const stopped = joined(waiting, frozen, isCutOff && `But if only node ${cluster.self} is cut off, the other nodes serve the clients.`);
  if (leaderless && leaderless === all) return joined('No partition can be written or read.', stopped);
  if (!hasMajority(cluster)) return joined('Partitions that have lost their majority cannot be written or read.', stopped);
  const doubt = doubtful(cluster).length > 0 && `Partitions that need ${named(doubtful(cluster))} may be slow, or stop.`;
  const losses = joined(
    leaderless && 'Producers and consumers of a partition without a leader wait, and then time out.',
    underMinIsr && 'Writes with acks=all fail with NOT_ENOUGH_REPLICAS where too few replicas are in sync.');
  if (losses) return joined(losses, doubt || 'The other partitions work.', frozen);
  const goOn = 'Clients go on with the other nodes by themselves.';
  if (down.length) return joined(`Connections to ${named(down)} break.`, doubt || goOn, frozen);
  return joined(doubt, frozen) || 'Nothing. But the loss of a node may stop writes or reads.';
}

/** @type {(down: Node[], cluster: Cluster) => {todo: string, command: string}} */
function advice(down, cluster) {
  const lacksLeader = cluster.controller < 0 || cluster.partitions.leaderless > 0;
  const watch = (/** @type {string} */ todo) => ({ todo: `${todo} This command shows the state:`, command: 'status' });
  if (!down.length && doubtful(cluster).length) return watch(`Repair ${named(doubtful(cluster))}, and stop no other node meanwhile.`);
  if (!down.length && !lacksLeader) return watch('Wait: the replicas catch up by themselves.');
  if (!down.length) return watch('An election takes about a second. If it does not end, check the network between the nodes.');
  const start = `Start ${named(down)} again`;
  if (!hasMajority(cluster)) return watch(`${start} with the same data, or repair the network to node ${cluster.self}.`);

  // The cluster refuses to remove a node that a partition cannot do without.
  const catchUp = `${start}: ${down.length > 1 ? 'they catch up by themselves' : 'it catches up by itself'}. `
    + 'Stop no other node before all partitions are in sync.';
  if (lacksLeader) return watch(catchUp);
  return { todo: `${catchUp} Only if node ${down[0].id} will never come back, remove it:`, command: `remove ${down[0].id}` };
}

/** @type {(cluster: Cluster) => Finding | null} */
export function outage(cluster) {
  const { leaderless, underMinIsr, underReplicated } = cluster.partitions;
  const down = cluster.nodes.filter(node => node.state === 'down');
  const isBad = down.length > 0 || cluster.controller < 0 || leaderless + underMinIsr > 0;
  if (!isBad && !underReplicated) return null;
  return {
    kind: isBad ? 'bad' : 'warn', what: headline(down, cluster), leaderless, more: otherSymptoms(down, cluster),
    clients: clientsNotice(down, cluster), ...advice(down, cluster),
  };
}

/** @type {(cluster: Cluster) => Finding | null} */
function silence({ nodes }) {
  const silent = nodes.filter(node => node.state === 'silent' && !isIll(node));
  if (!silent.length) return null;
  const what = silent.length > 1 ? `${named(silent)} do not answer` : `${named(silent)} ${silent[0].why}`;
  return {
    kind: 'warn', what: `${sentence(what)} Some figures are missing.`, clients: 'Answers may be late.',
    todo: `Read the log of ${named(silent)}.`,
  };
}

/** @type {(cluster: Cluster) => Finding[]} All problems of nodes and partitions. Nodes with the same problem share a message. */
export function findings(cluster) {
  const main = outage(cluster);
  const unfit = cluster.nodes.flatMap(({ id, state, unfit: verdict }) =>
    verdict && state !== 'down' && !(main && verdict.reason === 'cut-off') ? unfitFinding(id, verdict) : []);

  // The message of an outage covers its symptoms, and that of an unfit node covers its fault.
  const unexplained = cluster.nodes.filter(node =>
    node.report?.symptom ? !main : !isIll(node) && node.report?.problem !== node.unfit?.problem);
  const problems = [...new Set(unexplained.flatMap(node => node.report?.problem ?? []))];
  const ofNodes = problems.map(text =>
    ({ kind: 'warn', what: sentence(`${named(cluster.nodes.filter(node => node.report?.problem === text))}: ${text}`) }));
  return [...unfit, main, silence(cluster), ...ofNodes, ...riskFindings(cluster), ...backupFindings(cluster.backup)]
    .filter(one => one !== null);
}
