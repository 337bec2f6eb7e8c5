// The fields that say who does what with which resource. Adding ACLs and checking access share them.
import { useState } from './hooks.js';
import { html } from './html.js';
import { Field } from './change.js';

/** @typedef {Record<string, string | undefined>} Values The texts of a form's fields, by name. */

/** @type {Record<string, {label: string, operations: string[]}>} */
const resourceTypes = {
  topic: { label: 'Topic', operations: ['Read', 'Write', 'Describe', 'Create', 'Delete', 'Alter', 'DescribeConfigs', 'AlterConfigs'] },
  group: { label: 'Group', operations: ['Read', 'Describe', 'Delete', 'DescribeConfigs', 'AlterConfigs'] },
  transactionalId: { label: 'Transactional id', operations: ['Write', 'Describe'] },
  cluster: {
    label: 'Cluster',
    operations: ['Describe', 'Alter', 'Create', 'DescribeConfigs', 'AlterConfigs', 'IdempotentWrite', 'ClusterAction'],
  },
};

/**
 * A listener that passes on the new value of a select.
 * @param {(value: string) => void} take
 */
export const onChoice = take => (/** @type {Event} */ event) => take(/** @type {HTMLSelectElement} */ (event.target).value);

/** @param {{label: string, name: string, hint?: string, isOptional?: boolean, list?: string, value?: string | number}} props */
export const TextField = ({ label, name, hint, isOptional, list, value }) => html`
  <${Field} label=${label} hint=${hint}>
    <input name=${name} required=${!isOptional} list=${list} defaultValue=${value} placeholder=${isOptional ? 'optional' : null}
      autocomplete="off" autocapitalize="off" spellcheck=${false} />
  <//>`;

/** @param {{isCheck: boolean, hint?: string}} props */
function OneOperation({ isCheck, hint }) {
  const [type, setType] = useState('topic');
  const { label, operations } = resourceTypes[type];
  return html`
    <div class="fields">
      <${Field} label="Resource">
        <select name="type" value=${type} onInput=${onChoice(setType)}>
          ${Object.entries(resourceTypes).map(([value, one]) => html`<option value=${value}>${one.label}</option>`)}
        </select>
      <//>
      <${Field} label="Operation">
        <select name="operation" key=${type}>
          ${(isCheck ? operations : [...operations, 'All']).map(operation => html`<option>${operation}</option>`)}
        </select>
      <//>
    </div>
    ${type !== 'cluster' && html`<${TextField} key=${type} label=${label} name=${type} hint=${hint} />`}`;
}

/** @param {{users: string[], user?: string, isCheck?: boolean}} props */
export function AclFields({ users, user, isCheck = false }) {
  const [role, setRole] = useState('producer');
  const hint = isCheck ? undefined : '* for all';
  return html`
    <div class="fields">
      <${TextField} label="User" name="user" hint=${hint} list="known-users" value=${user} />
      <${Field} label="Access">
        <select name="role" value=${role} onInput=${onChoice(setRole)}>
          <option value="producer">Produce</option>
          <option value="consumer">Consume</option>
          <option value="">One operation</option>
        </select>
      <//>
    </div>
    <datalist id="known-users">${users.map(name => html`<option value=${name} />`)}</datalist>
    ${role ? html`
      <div class="fields">
        <${TextField} label="Topic" name="topic" hint=${hint} />
        ${role === 'consumer'
          ? html`<${TextField} key="group" label="Group" name="group" hint=${hint} />`
          : html`<${TextField} key="id" label="Transactional id" name="transactionalId" isOptional />`}
      </div>` : html`<${OneOperation} isCheck=${isCheck} hint=${hint} />`}`;
}

/**
 * The values of these fields, as the API takes them.
 * @param {Values} values
 */
export function accessOf({ user, role, operation, type, topic, group, transactionalId, host }) {
  const texts = Object.entries({ user, role, operation, topic, group, transactionalId, host }).map(([name, text]) => [name, text?.trim()]);
  return { ...Object.fromEntries(texts.filter(([, text]) => text)), cluster: type === 'cluster' };
}
