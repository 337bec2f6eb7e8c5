// The table of quotas, and setting and deleting them.
import { useState } from './hooks.js';
import { html } from './html.js';
import { onChoice, TextField } from './aclFields.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { bytesPerSecond, count, known } from './format.js';
import { Pager, say, Table } from './parts.js';

/** @import { Values } from './aclFields.js' */
/** @typedef {{user?: ?string, clientId?: ?string, address?: ?string}} Entity An empty name stands for all without a quota of their own. */
/** @typedef {Entity & {limits: Record<string, number>}} Quota */

const clientLimits = [
  { key: 'producer_byte_rate', label: 'Produce', hint: 'bytes/s, such as 1MB' },
  { key: 'consumer_byte_rate', label: 'Consume', hint: 'bytes/s' },
  { key: 'request_percentage', label: 'Processor time', hint: 'percent' },
  { key: 'controller_mutation_rate', label: 'Create and delete', hint: 'partitions/s' },
];
const addressLimits = [{ key: 'connection_creation_rate', label: 'New connections', hint: 'per second' }];
const parts = /** @type {const} */ ([['user', 'User'], ['clientId', 'Client id'], ['address', 'IP address']]);

/** @param {Entity} entity */
const nameOf = ({ user, clientId, address }) => [['user', user], ['client', clientId], ['address', address]]
  .filter(([, name]) => known(name)).map(([kind, name]) => name ? `${kind} ${name}` : `each other ${kind}`).join(', ');

/**
 * Sends only the limits that the user has changed. An emptied field deletes its limit.
 * @param {Quota} quota
 * @param {Values} values
 */
function requestOf({ limits: before, ...entity }, values) {
  const typed = [...clientLimits, ...addressLimits].map(({ key }) => [key, values[key]?.trim() ?? '']);
  const changed = typed.filter(([key, text]) => text !== String(before[key] ?? ''));
  if (!changed.length) throw new Error('Enter a new limit.');
  const limits = Object.fromEntries(changed.map(([key, text]) => [key, text || null]));
  return { method: 'PATCH', path: 'quotas', body: { ...entity, limits } };
}

/** @param {{isAddress: boolean, limits?: Record<string, number>}} props */
const LimitFields = ({ isAddress, limits = {} }) => html`
  <div class=${isAddress ? null : 'fields'}>
    ${(isAddress ? addressLimits : clientLimits).map(({ key, label, hint }) =>
      html`<${TextField} key=${key} label=${label} name=${key} hint=${hint} value=${limits[key]} isOptional />`)}
  </div>`;

function NewQuotaFields() {
  const [kind, setKind] = useState('user');
  const named = parts.filter(([part]) => kind.split(' ').includes(part));
  return html`
    <${Field} label="For">
      <select value=${kind} onInput=${onChoice(setKind)}>
        <option value="user">A user</option>
        <option value="clientId">A client id</option>
        <option value="user clientId">A client id of a user</option>
        <option value="address">An IP address</option>
      </select>
    <//>
    ${named.map(([part, label]) =>
      html`<${TextField} key=${part} label=${label} name=${part} hint="empty for each one without its own quota" isOptional />`)}
    <${LimitFields} isAddress=${kind === 'address'} />`;
}

export function SetQuota() {
  /** @param {Values} values */
  const newQuota = values =>
    requestOf({ user: values.user?.trim(), clientId: values.clientId?.trim(), address: values.address?.trim(), limits: {} }, values);
  return html`
    <${Opener} label="Set quota">${(/** @type {() => void} */ close) => html`
      <${ChangeDialog} title="Set a quota" verb="Set" requestOf=${newQuota} onClose=${close} onDone=${() => say('The quota is set.')}>
        <${NewQuotaFields} />
      <//>`}
    <//>`;
}

/** @param {Quota} quota */
const actions = quota => html`
  <div class="row-actions">
    <${Opener} label="Change" name="Change the quota of ${nameOf(quota)}" kind="quiet">${(/** @type {() => void} */ close) => html`
      <${ChangeDialog} title="Change the quota of ${nameOf(quota)}" verb="Change" onClose=${close}
        requestOf=${(/** @type {Values} */ values) => requestOf(quota, values)} onDone=${() => say('The quota is changed.')}>
        <${LimitFields} isAddress=${known(quota.address)} limits=${quota.limits} />
      <//>`}
    <//>
    <${Opener} label="Delete" name="Delete the quota of ${nameOf(quota)}" kind="quiet">${(/** @type {() => void} */ close) => html`
      <${ChangeDialog} title="Delete the quota of ${nameOf(quota)}" verb="Delete" onClose=${close}
        requestOf=${() => requestOf(quota, {})} onDone=${() => say('The quota is deleted.')} />`}
    <//>
  </div>`;

/** @param {Quota} quota */
const limitsOf = quota => Object.entries(quota.limits).map(([key, value]) =>
  html`<div><code>${key}</code> ${key.endsWith('byte_rate') ? bytesPerSecond(value) : count(value)}</div>`);

/** @param {{page: {rows: Quota[]}, nothing: string, mayChange: boolean}} props */
export const QuotaTable = ({ page, nothing, mayChange }) => html`
  <${Table} name="Quotas" rows=${page.rows} keyOf=${nameOf} nothing=${nothing} columns=${[
    { title: 'For', kind: 'name', cell: nameOf },
    { title: 'Limits', kind: 'plain', cell: limitsOf },
    mayChange && { title: 'Actions', kind: 'n plain', cell: actions },
  ]} />
  <${Pager} page=${page} name="quotas" />`;
