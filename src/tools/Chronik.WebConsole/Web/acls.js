// The table of ACLs, and adding and deleting them.
import { html } from './html.js';
import { accessOf, AclFields, TextField } from './aclFields.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { Badge, say, Table } from './parts.js';

/** @import { Values } from './aclFields.js' */
/** @typedef {{principal: string, permission: string, operation: string, type: string, pattern: string, name: string, host: string}} Rule */

/** @param {string} name Such as DESCRIBE_CONFIGS. */
export const plainWords = name => name.toLowerCase().replaceAll('_', ' ');

/** @param {{type: string, pattern?: string, name: string}} rule */
export function resource({ type, pattern, name }) {
  const kind = plainWords(type);
  if (type === 'CLUSTER') return 'the cluster';
  if (pattern === 'PREFIXED') return html`every ${kind} that begins with <code>${name}</code>`;
  return name === '*' ? `every ${kind}` : html`${kind} <code>${name}</code>`;
}

/** @param {{users: string[], user?: string, label: string, name?: string, kind?: string}} props */
export function AddAcl({ users, user, label, name, kind }) {
  /** @param {Values} values */
  const requestOf = values =>
    ({ method: 'POST', path: 'rights', body: { ...accessOf(values), deny: values.permission === 'deny', prefix: !!values.prefix } });
  return html`
    <${Opener} label=${label} name=${name} kind=${kind}>${(/** @type {() => void} */ close) => html`
      <${ChangeDialog} title="Add ACLs" verb="Add" requestOf=${requestOf} onClose=${close} onDone=${() => say('The ACLs are added.')}>
        <${AclFields} users=${users} user=${user} />
        <label class="switch"><input type="checkbox" name="prefix" />Also every name that begins like this</label>
        <div class="fields">
          <${Field} label="Permission">
            <select name="permission"><option value="allow">Allow</option><option value="deny">Deny</option></select>
          <//>
          <${TextField} label="Only from IP or network" name="host" isOptional />
        </div>
      <//>`}
    <//>`;
}

/** @param {{rule: Rule}} props */
function DeleteAcl({ rule }) {
  const name = `Delete the ACL ${plainWords(rule.permission)} ${plainWords(rule.operation)} on ${rule.name} for ${rule.principal}`;
  return html`
    <${Opener} label="Delete" name=${name} kind="quiet">${(/** @type {() => void} */ close) => html`
      <${ChangeDialog} title="Delete an ACL" verb="Delete" onClose=${close} onDone=${() => say('The ACL is deleted.')}
        requestOf=${() => ({ method: 'DELETE', path: 'rights', params: rule })} />`}
    <//>`;
}

/** @param {{rules: Rule[], nothing: string, mayDelete: boolean}} props */
export function AclTable({ rules, nothing, mayDelete }) {
  /** @type {({title: string, kind?: string, cell: (rule: Rule) => unknown} | false)[]} */
  const columns = [
    { title: 'User', kind: 'name', cell: rule => rule.principal },
    {
      title: 'Permission', kind: 'plain',
      cell: rule => html`<${Badge} kind=${rule.permission === 'ALLOW' ? 'good' : 'bad'}>${plainWords(rule.permission)}<//>`,
    },
    { title: 'Operation', cell: rule => plainWords(rule.operation) },
    { title: 'On', cell: resource },
    { title: 'From', cell: rule => rule.host === '*' ? 'anywhere' : rule.host },
    mayDelete && { title: 'Action', kind: 'n plain', cell: rule => html`<${DeleteAcl} rule=${rule} />` },
  ];
  return html`<${Table} name="Rules" rows=${rules} keyOf=${JSON.stringify} nothing=${nothing} columns=${columns} />`;
}
