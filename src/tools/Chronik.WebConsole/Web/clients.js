// The clients of the whole cluster, and their load.
import { html } from './html.js';
import { usePolled } from './api.js';
import { bytes, bytesPerSecond, count, duration, perSecond } from './format.js';
import { Badge, Filter, Heading, Loaded, Pager, Soft, Table } from './parts.js';

/** @typedef {{bytesIn: number, bytesOut: number, requests: number, errors: number}} Figures */
/** @typedef {{name: string, secondsAgo: number}} LastError */
/**
 * @typedef {{nodes: number[], connections: number, perSecond: Figures, total: Figures, lastError: ?LastError, pauseSeconds: ?number}} Load
 */
/** @typedef {{kind: string, user?: string, clientId?: string, host?: string, software?: string, version?: string, load: Load}} Client */
/** @typedef {{rows: Client[], others: ?Load, silent: {node: number, why: string}[]}} ClientPage */

/** @type {Record<string, string>} */
const marks = {
  console: 'The console or its API, for this user', node: 'Another node, which forwards requests of its clients',
  refused: "Its login has failed. The node's log has the reason.",
};

/** @param {unknown} text */
const below = text => html`<small class="reason">${text}</small>`;

/** @param {Client} client */
const nameOf = ({ kind, clientId, software, version }) => kind === 'others'
  ? html`<${Soft}>All others<//>${below('Light clients that the nodes have no room to name')}`
  : html`
    <bdi>${clientId || html`<${Soft}>no client id<//>`}</bdi> ${marks[kind] && html`<${Badge} title=${marks[kind]}>${kind}<//>`}
    ${below(`${software} ${version}`)}`;

/** @param {Client} client */
const pauseOf = ({ load: { pauseSeconds } }) => typeof pauseSeconds === 'number' && html`
  <${Badge} kind="warn">throttled<//>${pauseSeconds > 0 && below(`${duration(pauseSeconds)} left`)}`;

/**
 * A column with a rate, and the total below it.
 * @param {string} title
 * @param {string} order
 * @param {keyof Figures} figure
 * @param {boolean} isBytes
 */
const rateColumn = (title, order, figure, isBytes) => ({
  title, order, kind: isBytes ? 'n changing' : 'n', hint: 'The average of the last 5 to 10 s, and the total',
  cell: (/** @type {Client} */ { load }) =>
    html`${(isBytes ? bytesPerSecond : perSecond)(load.perSecond[figure])}${below((isBytes ? bytes : count)(load.total[figure]))}`,
});

/** @type {{title: string, kind?: string, order?: string, hint?: string, cell: (client: Client) => unknown}[]} */
const columns = [
  { title: 'Client', kind: 'name', order: 'name', cell: nameOf },
  { title: 'User and host', kind: 'name', cell: ({ user, host }) => html`${user}${below(host)}` },
  {
    title: 'Connections', kind: 'n', order: 'connections',
    cell: ({ load }) => html`${count(load.connections)}${below(`${load.nodes.length > 1 ? 'nodes' : 'node'} ${load.nodes.join(', ')}`)}`,
  },
  rateColumn('In', 'bytes-in', 'bytesIn', true),
  rateColumn('Out', 'bytes-out', 'bytesOut', true),
  rateColumn('Requests', 'requests', 'requests', false),
  rateColumn('Errors', 'errors', 'errors', false),
  {
    title: 'Last error',
    cell: ({ load: { lastError } }) => lastError && html`${lastError.name}${below(`${duration(lastError.secondsAgo)} ago`)}`,
  },
  { title: 'Quota', order: 'throttled', hint: 'A quota pauses the client now, or did in the last 30 s', cell: pauseOf },
];

/** @param {Client} client */
const keyOf = ({ kind, user, clientId, host, software, version }) => JSON.stringify([kind, user, clientId, host, software, version]);

/** @param {{params: Record<string, string | undefined>}} props */
export function Clients({ params }) {
  const { filter, order = 'load', offset } = params;
  const page = usePolled('clients', { filter, order, offset });
  const nothing = filter ? 'No client has such a name.' : 'No client has connected in the last 5 minutes.';
  return html`
    <${Heading} title="Clients" />
    <div class="tools"><${Filter} value=${filter} label="Filter by any name" /></div>
    <${Loaded} of=${page}>${(/** @type {ClientPage} */ data) => html`
      ${data.silent.map(({ node, why }) => html`<p class="notice warn">The clients of node ${node} are missing: ${why}.</p>`)}
      <${Table} name="Clients" rows=${data.others ? [...data.rows, { kind: 'others', load: data.others }] : data.rows} keyOf=${keyOf}
        order=${order} nothing=${nothing} columns=${columns} />
      <${Pager} page=${data} />`}
    <//>`;
}
