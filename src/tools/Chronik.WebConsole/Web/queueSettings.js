// The settings of a share group.
import { html } from './html.js';
import { groupPlace, usePolled } from './api.js';
import { Badge, Loaded, Soft, Switch, Table } from './parts.js';
import { EditSetting, settingValue } from './settings.js';

/** @typedef {import('./brokerSettings.js').Setting} Setting */

// These are always shown, as are those that the group has changed. The others are behind a switch.
const common = /^errors\.|^share\.(auto|delivery|ordering|record|retry)\b/;

/** @param {{group: {id: string, may: string[]}, params: Record<string, string | undefined>}} props */
export function QueueSettings({ group: { id, may }, params }) {
  const place = groupPlace(id, '/settings');
  const maySee = may.includes('DescribeConfigs');
  const settings = usePolled(maySee ? place.path : null, place.params, 30);
  if (!maySee) return html`<p class="card nothing">You need the right DescribeConfigs on this group to see its settings.</p>`;

  /** @param {Setting} one */
  const isShown = one => one.source === 'group' || common.test(one.name) || (params.all && one.name.startsWith('share.'));

  /** @type {({title: string, kind?: string, cell: (one: Setting) => unknown} | false)[]} */
  const columns = [
    { title: 'Setting', kind: 'name long', cell: one => html`${one.name}<small class="reason">${one.meaning}</small>` },
    { title: 'Value', kind: 'plain', cell: settingValue },
    { title: 'From', cell: one => one.source === 'group' ? html`<${Badge} kind="note">this group<//>` : html`<${Soft}>${one.source}<//>` },
    may.includes('AlterConfigs') && { title: 'Action', kind: 'n plain', cell: one => html`<${EditSetting} ...${place} setting=${one} />` },
  ];
  return html`
    <${Loaded} of=${settings}>${(/** @type {Setting[]} */ all) => html`
      <${Table} name="Settings" rows=${all.filter(isShown)} keyOf=${(/** @type {Setting} */ one) => one.name} columns=${columns} />`}
    <//>
    <${Switch} name="all" params=${params}>All settings<//>`;
}
