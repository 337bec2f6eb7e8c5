// The settings of one broker, or those that all brokers share.
import { html } from './html.js';
import { onChoice } from './aclFields.js';
import { setParams } from './address.js';
import { usePolled } from './api.js';
import { Badge, Filter, Loaded, Section, Soft, Switch, Table } from './parts.js';
import { EditSetting, settingName, settingValue } from './settings.js';

/** @typedef {{name: string, value: ?string, source: string, meaning: string, isReadOnly?: boolean, isSecret?: boolean}} Setting */

// These are always shown, as are those that somebody has set. The others are behind a switch.
const common = ['log.retention.ms', 'log.retention.bytes', 'log.cleanup.policy', 'message.max.bytes', 'min.insync.replicas'];

/** @type {Record<string, string | undefined>} */
const changedFor = { broker: 'this node', cluster: 'all nodes' };

/** @param {Setting[]} rows */
const changeableFirst = rows => [...rows.filter(one => !one.isReadOnly), ...rows.filter(one => one.isReadOnly)];

/** @param {Setting} setting */
const sourceOf = ({ source }) => changedFor[source]
  ? html`<${Badge} kind="note">${changedFor[source]}<//>` : html`<${Soft}>${source === 'file' ? 'configuration' : source}<//>`;

/** @param {{mayChange: boolean, nodes: {id: number}[], params: Record<string, string | undefined>}} props */
function SettingsOfBrokers({ mayChange, nodes, params }) {
  const { node = '', filter, all } = params;

  // The parameter is part of the path, so that the settings of the former node do not stay while those of the next one load.
  const settings = usePolled(node ? `settings?node=${encodeURIComponent(node)}` : 'settings', {}, 30);

  /** @param {Setting} one */
  const isShown = one => filter ? one.name.includes(filter.toLowerCase()) : all || one.source !== 'default' || common.includes(one.name);

  /** @param {Setting} one */
  const action = one => one.isReadOnly
    ? html`<${Soft}>needs a restart<//>` : html`<${EditSetting} path="settings" params=${{ node }} setting=${one} />`;

  /** @param {Setting[]} rows */
  const table = rows => html`
    <${Table} name="Broker settings" rows=${changeableFirst(rows.filter(isShown))} keyOf=${(/** @type {Setting} */ one) => one.name}
      nothing=${node ? 'No setting has such a name.' : 'No such setting can change for all nodes. Choose a node to see all its settings.'}
      columns=${[
        { title: 'Setting', kind: 'name', cell: settingName },
        { title: 'Value', kind: 'plain', cell: settingValue },
        { title: 'From', cell: sourceOf },
        mayChange && { title: 'Action', kind: 'n plain', cell: action },
      ]} />`;
  return html`
    <${Section} title="Broker settings">
      <div class="tools">
        <${Filter} value=${filter} label="Filter by name" />
        <select aria-label="Settings of" value=${node} onInput=${onChoice(chosen => setParams({ node: chosen }))}>
          <option value="">All nodes</option>
          ${nodes.map(({ id }) => html`<option value=${id}>Node ${id}</option>`)}
        </select>
        <${Switch} name="all" params=${params}>All settings<//>
      </div>
      <${Loaded} of=${settings}>${table}<//>
    <//>`;
}

/** @param {{session: {refusal: ?string, may: string[]}, nodes: {id: number}[], params: Record<string, string | undefined>}} props */
export const BrokerSettings = ({ session, nodes, params }) => !session.refusal && session.may.includes('DescribeConfigs')
  && html`<${SettingsOfBrokers} mayChange=${session.may.includes('AlterConfigs')} nodes=${nodes} params=${params} />`;
