// The settings of a topic, and the changes that destroy its records.
import { html } from './html.js';
import { go } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { bytes, duration } from './format.js';
import { Badge, Filter, Loaded, say, Section, Soft, Switch, Table } from './parts.js';

// These are always shown, as are those that the topic has changed. The others are behind a switch.
const common = ['retention.ms', 'retention.bytes', 'cleanup.policy', 'max.message.bytes', 'min.insync.replicas'];

/** What a number of milliseconds or bytes means. */
function inWords({ name, value }) {
  if (!/^-?\d+$/.test(value) || !/\.(ms|bytes)$/.test(name)) return null;
  if (value === '-1' || value.length >= 19) return 'no limit';
  return +value < 1000 ? null : name.endsWith('.ms') ? duration(value / 1000) : bytes(+value);
}

export const settingName = one => html`<span title=${one.meaning}>${one.name}</span>`;

export const settingValue = one => one.isSecret
  ? html`<${Soft}>secret<//>` : html`<code>${one.value || '(none)'}</code> <${Soft}>${inWords(one) && `(${inWords(one)})`}<//>`;

const exampleFor = name => name.endsWith('.ms') ? 'such as 7d; ' : name.includes('byte') ? 'such as 1GB; ' : '';

/** Changes a setting of the topic or the brokers that path and params name. */
export function EditSetting({ path, params, setting }) {
  const requestOf = ({ value }) => ({ method: 'PATCH', path, params, body: { [setting.name]: value.trim() || null } });
  return html`
    <${Opener} label="Change" name="Change ${setting.name}" kind="quiet">${close => html`
      <${ChangeDialog} title="Change ${setting.name}" verb="Change" requestOf=${requestOf} onClose=${close}
        onDone=${() => say(`${setting.name} is changed.`)}>
        <p class="soft">${setting.meaning}</p>
        <${Field} label="Value" hint="${exampleFor(setting.name)}empty for the default">
          <input name="value" defaultValue=${setting.value ?? ''} autocomplete="off" />
        <//>
      <//>`}
    <//>`;
}

function Destroy({ topic, label, verb, path, onDone, children }) {
  return html`
    <div class="titled between">
      <p>${children}</p>
      <${Opener} label=${label} kind="risky">${close => html`
        <${ChangeDialog} title="${verb} ${topic.name}" verb=${verb} confirm=${topic.name} onDone=${onDone} onClose=${close}
          requestOf=${() => ({ method: 'DELETE', path: topicPath(topic.name) + path })} />`}
      <//>
    </div>`;
}

export function Settings({ topic, may, params }) {
  const settings = usePolled(may('DescribeConfigs') ? topicPath(topic.name) + '/settings' : null, {}, 30);
  const isShown = one => params.filter
    ? one.name.includes(params.filter.toLowerCase()) : params.all || one.source === 'topic' || common.includes(one.name);
  const shown = all => all.filter(isShown).sort((a, b) => common.includes(b.name) - common.includes(a.name));
  const edit = one => html`<${EditSetting} path=${topicPath(topic.name) + '/settings'} setting=${one} />`;
  const table = all => html`
    <${Table} name="Settings" rows=${shown(all)} keyOf=${one => one.name} nothing="No setting has such a name." columns=${[
      { title: 'Setting', kind: 'name', cell: settingName },
      { title: 'Value', kind: 'plain', cell: settingValue },
      { title: 'From', cell: one => one.source === 'topic'
        ? html`<${Badge} kind="note">this topic<//>` : html`<${Soft}>${one.source}<//>` },
      may('AlterConfigs') && { title: 'Action', kind: 'n plain', cell: edit },
    ]} />`;
  return html`
    ${may('DescribeConfigs')
      ? html`
        <div class="tools">
          <${Filter} value=${params.filter} label="Filter by name" /><${Switch} name="all" params=${params}>All settings<//>
        </div>
        <${Loaded} of=${settings}>${table}<//>`
      : html`<p class="card nothing">You need the right DescribeConfigs on this topic to see its settings.</p>`}
    ${may('Delete') && !topic.isInternal && html`
      <${Section} title="Delete">
        <div class="card rows">
          <${Destroy} topic=${topic} label="Empty topic" verb="Empty" path="/records" onDone=${() => say(`${topic.name} is empty.`)}>
            Delete all records. The topic and its settings stay.
          <//>
          <${Destroy} topic=${topic} label="Delete topic" verb="Delete" path=""
            onDone=${() => { say(`${topic.name} is deleted.`); go(['topics']); }}>
            Delete the topic with its records.
          <//>
        </div>
      <//>`}`;
}
