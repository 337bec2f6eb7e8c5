// Who may do what, and how much: rules, users and quotas, which Kafka's tools change, and the ports of this node.
import { html } from './html.js';
import { usePolled } from './api.js';
import { bytesPerSecond, count, known } from './format.js';
import { Badge, Filter, Heading, Loaded, Pager, Section, Table } from './parts.js';

const modes = {
  off: ['note', 'ACLs are not checked.',
    'Every client that can connect may do everything. chronik.kafka.acls = on makes these rules count.'],
  log: ['warn', 'ACLs are only logged.', 'Every client may do everything, and the log says what these rules would refuse.'],
  on: ['good', 'ACLs are checked.', 'A rule that denies wins over every rule that allows.'],
};

function resource({ type, pattern, name }) {
  const kind = type.toLowerCase().replace('_', ' ');
  if (type === 'CLUSTER') return 'the cluster';
  return pattern === 'PREFIXED' ? html`every ${kind} that begins with <code>${name}</code>`
    : name === '*' ? `every ${kind}` : html`${kind} <code>${name}</code>`;
}

function entity({ user, clientId, address }) {
  return [['user', user], ['client', clientId], ['address', address]].filter(([, name]) => known(name))
    .map(([kind, name]) => name ? `${kind} ${name}` : `each other ${kind}`).join(', ');
}

const limits = quota => Object.entries(quota.limits).map(([key, value]) =>
  html`<div><code>${key}</code> ${key.endsWith('byte_rate') ? bytesPerSecond(value) : count(value)}</div>`);

function Rules({ page, filter }) {
  const [kind, state, meaning] = modes[page.mode];
  return html`
    <p class="notice ${kind}"><b>${state}</b> ${meaning}</p>
    <div class="tools"><${Filter} value=${filter} label="Filter by user or resource" /></div>
    <${Section} title="Rules">
      <${Table} name="Rules" rows=${page.rows} keyOf=${JSON.stringify}
        nothing=${filter ? 'No rule matches.' : 'No rules. kafka-acls.sh adds some.'}
        columns=${[
          { title: 'User', kind: 'name', cell: rule => rule.principal },
          {
            title: 'Permission', kind: 'plain',
            cell: rule => html`<${Badge} kind=${rule.permission === 'ALLOW' ? 'good' : 'bad'}>${rule.permission.toLowerCase()}<//>`,
          },
          { title: 'Operation', cell: rule => rule.operation.toLowerCase().replaceAll('_', ' ') },
          { title: 'On', cell: resource },
          { title: 'From', cell: rule => rule.host === '*' ? 'anywhere' : rule.host },
        ]} />
      <${Pager} page=${page} />
    <//>
    <${Section} title="Users">
      <dl class="card list padded">
        <dt>With a password</dt>
        <dd>
          ${page.users.join(', ') || 'none'}
          ${page.userCount > page.users.length && ` and ${count(page.userCount - page.users.length)} more`}
        </dd>
        ${page.superUsers && html`<dt>May do everything</dt><dd>${page.superUsers.join(', ') || 'no super users'}</dd>`}
      </dl>
    <//>`;
}

/** @param {{rows: {name: string, address: string, hasTls: boolean, admits: string, warning: ?string}[]}} props */
const Entrances = ({ rows }) => html`
  <div class="findings">
    ${rows.filter(row => row.warning).map(row => html`<p class="notice warn" key=${row.address}><b>Warning:</b> ${row.warning}</p>`)}
    <${Table} name="Endpoints" rows=${rows} keyOf=${row => `${row.name} ${row.address}`}
      columns=${[
        { title: 'Endpoint', kind: 'name', cell: row => row.name },
        { title: 'Address', kind: 'plain', cell: row => html`<code>${row.address}</code>` },
        { title: 'TLS', kind: 'plain', cell: row => row.hasTls ? 'yes' : 'no' },
        { title: 'Admits', kind: 'plain', cell: row => row.admits },
      ]} />
  </div>`;

export function Rights({ session, params: { filter, offset, quotas: skipped } }) {
  const rules = usePolled('rights', { filter, offset }, 10);
  const maySeeConfigs = !session.refusal && session.may.includes('DescribeConfigs');
  const quotas = usePolled(maySeeConfigs ? 'quotas' : null, { filter, offset: skipped }, 10);
  const entrances = usePolled(maySeeConfigs ? 'entrances' : null, {}, 30);
  return html`
    <${Heading} title="ACLs" />
    <${Loaded} of=${rules}>${page => html`<${Rules} page=${page} filter=${filter} />`}<//>
    ${maySeeConfigs && html`
      <${Section} title="Quotas">
        <${Loaded} of=${quotas}>${page => html`
          <${Table} name="Quotas" rows=${page.rows} keyOf=${entity}
            nothing=${filter ? 'No quota matches.' : 'No quotas. kafka-configs.sh sets some.'}
            columns=${[{ title: 'For', kind: 'name', cell: entity }, { title: 'Limits', kind: 'plain', cell: limits }]} />
          <${Pager} page=${page} name="quotas" />`}
        <//>
      <//>
      <${Section} title=${`Endpoints of node ${session.node}`}>
        <${Loaded} of=${entrances}>${rows => html`<${Entrances} rows=${rows} />`}<//>
      <//>`}`;
}
