// The users with a password: the table, and creating, changing and deleting them.
import { html } from './html.js';
import { TextField } from './aclFields.js';
import { AddAcl } from './acls.js';
import { linkWith } from './address.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { plural } from './format.js';
import { Pager, say, Soft, Table } from './parts.js';

/** @import { Values } from './aclFields.js' */
/** @typedef {{name: string, mechanisms: string[], rules: number}} User */

const PasswordFields = () => html`
  <div class="fields">
    <${Field} label="Password"><input name="password" type="password" required autocomplete="new-password" /><//>
    <${Field} label="Repeat it"><input name="again" type="password" required autocomplete="new-password" /><//>
  </div>`;

/**
 * The review does not send the password. So it stays in the browser if the broker says that the way is not safe.
 * @param {string} path
 * @param {Values} values
 */
function passwordRequest(path, { name, password, again }) {
  if (password !== again) throw new Error('The two passwords differ.');
  return { method: 'POST', path, body: { name }, secret: { password } };
}

export const CreateUser = () => html`
  <${Opener} label="Create user">${(/** @type {() => void} */ close) => html`
    <${ChangeDialog} title="Create a user" verb="Create" onClose=${close} onDone=${() => say('The user is created.')}
      requestOf=${(/** @type {Values} */ values) => passwordRequest('users', { ...values, name: values.name?.trim() })}>
      <${TextField} label="Name" name="name" />
      <${PasswordFields} />
    <//>`}
  <//>`;

/** @param {{name: string}} props */
const NewPassword = ({ name }) => html`
  <${Opener} label="New password" name="New password for ${name}" kind="quiet">${(/** @type {() => void} */ close) => html`
    <${ChangeDialog} title="New password for ${name}" verb="Change" onClose=${close} onDone=${() => say(`${name} has a new password.`)}
      requestOf=${(/** @type {Values} */ values) => passwordRequest('users/password', { ...values, name })}>
      <${PasswordFields} />
    <//>`}
  <//>`;

/** @param {{name: string}} props */
const DeleteUser = ({ name }) => html`
  <${Opener} label="Delete" name="Delete the user ${name}" kind="quiet">${(/** @type {() => void} */ close) => html`
    <${ChangeDialog} title="Delete the user ${name}" verb="Delete" confirm=${name} onClose=${close}
      onDone=${() => say(`${name} is deleted.`)} requestOf=${() => ({ method: 'DELETE', path: 'users', params: { name } })} />`}
  <//>`;

/** @param {{page: {rows: User[]}, nothing: string, mayChange: boolean, mayAddAcls: boolean}} props */
export function UserTable({ page, nothing, mayChange, mayAddAcls }) {
  /** @param {User} user */
  const rules = ({ name, rules: count }) => count
    ? html`<a href=${linkWith({ filter: name, offset: null, users: null, quotas: null })}>${plural(count, 'rule')}</a>`
    : html`<${Soft}>none<//>`;

  /** @param {User} user */
  const actions = ({ name }) => html`
    <div class="row-actions">
      ${mayAddAcls && html`<${AddAcl} users=${[]} user=${name} label="Add ACLs" name="Add ACLs for ${name}" kind="quiet" />`}
      <${NewPassword} name=${name} /><${DeleteUser} name=${name} />
    </div>`;

  /** @type {({title: string, kind?: string, cell: (user: User) => unknown} | false)[]} */
  const columns = [
    { title: 'User', kind: 'name', cell: user => user.name },
    { title: 'ACLs', cell: rules },
    { title: 'Logs in with', kind: 'plain', cell: user => user.mechanisms.join(', ') },
    mayChange && { title: 'Actions', kind: 'n plain', cell: actions },
  ];
  return html`
    <${Table} name="Users" rows=${page.rows} keyOf=${(/** @type {User} */ user) => user.name} nothing=${nothing} columns=${columns} />
    <${Pager} page=${page} name="users" />`;
}
