// Who may do what, and how much: rules, users and quotas, and the ports of this node.
import { html } from './html.js';
import { CheckAccess } from './accessCheck.js';
import { AclTable, AddAcl } from './acls.js';
import { usePolled } from './api.js';
import { Filter, Heading, Loaded, Pager, Section, Table } from './parts.js';
import { QuotaTable, SetQuota } from './quotas.js';
import { CreateUser, UserTable } from './users.js';

const modes = {
  off: ['note', 'ACLs are not checked.',
    'Every client that can connect may do everything. chronik.kafka.acls = on lets you add rules, and makes them count.'],
  log: ['warn', 'ACLs are only logged.', 'Every client may do everything, and the log says what these rules would refuse.'],
  on: ['good', 'ACLs are checked.', 'A rule that denies wins over every rule that allows.'],
};

function Rules({ page, filter, mayDelete }) {
  const [kind, state, meaning] = modes[page.mode];
  return html`
    <p class="notice ${kind}"><b>${state}</b> ${meaning}</p>
    <div class="tools"><${Filter} value=${filter} label="Filter by user or resource" /></div>
    <${Section} title="Rules">
      <${AclTable} rules=${page.rows} mayDelete=${mayDelete} nothing=${filter ? 'No rule matches.' : 'No rules.'} />
      <${Pager} page=${page} />
      ${page.superUsers?.length > 0 && html`<p class="soft">Super users may do everything: ${page.superUsers.join(', ')}</p>`}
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
        { title: 'TLS', cell: row => row.hasTls ? 'yes' : 'no' },
        { title: 'Admits', kind: 'plain', cell: row => row.admits },
      ]} />
  </div>`;

export function Rights({ session, params }) {
  const { filter } = params;
  const may = operation => !session.refusal && session.may.includes(operation);
  const rules = usePolled('rights', { filter, offset: params.offset }, 10);
  const users = usePolled(may('Describe') ? 'users' : null, { filter, offset: params.users }, 10);
  const quotas = usePolled(may('DescribeConfigs') ? 'quotas' : null, { filter, offset: params.quotas }, 10);
  const entrances = usePolled(may('DescribeConfigs') ? 'entrances' : null, {}, 30);

  // While ACLs are off, brokers refuse to change them.
  const hasAcls = !!rules.data && rules.data.mode !== 'off';
  const mayChangeAcls = hasAcls && may('Alter');
  return html`
    <${Heading} title="ACLs">
      ${hasAcls && may('DescribeConfigs') && html`<${CheckAccess} users=${rules.data.users} />`}
      ${rules.data && may('AlterConfigs') && html`<${SetQuota} />`}
      ${rules.data && may('Alter') && html`<${CreateUser} />`}
      ${mayChangeAcls && html`<${AddAcl} users=${rules.data.users} label="Add ACLs" kind="primary" />`}
    <//>
    <${Loaded} of=${rules}>${page => html`<${Rules} page=${page} filter=${filter} mayDelete=${mayChangeAcls} />`}<//>
    ${may('Describe') && html`
      <${Section} title="Users">
        <${Loaded} of=${users}>${page => html`
          <${UserTable} page=${page} mayChange=${may('Alter')} mayAddAcls=${mayChangeAcls}
            nothing=${filter ? 'No user matches.' : 'No user has a password.'} />`}
        <//>
      <//>`}
    ${may('DescribeConfigs') && html`
      <${Section} title="Quotas">
        <${Loaded} of=${quotas}>${page => html`
          <${QuotaTable} page=${page} mayChange=${may('AlterConfigs')} nothing=${filter ? 'No quota matches.' : 'No quotas.'} />`}
        <//>
      <//>
      <${Section} title=${`Endpoints of node ${session.node}`}>
        <${Loaded} of=${entrances}>${rows => html`<${Entrances} rows=${rows} />`}<//>
      <//>`}`;
}
