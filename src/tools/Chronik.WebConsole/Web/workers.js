// The members of a share group. They may all have the same client id and partitions, so the member id comes first.
import { html } from './html.js';
import { plural } from './format.js';
import { Badge, Pager, rowsOfPage, Table } from './parts.js';

/** @typedef {{id: string, client: string, host: string, reads: string}} Worker */

/** @type {{title: string, kind?: string, cell: (worker: Worker) => unknown}[]} */
const workerColumns = [
  { title: 'Worker', kind: 'name long', cell: worker => worker.id },
  { title: 'Host', cell: worker => worker.host },
  { title: 'Client', cell: worker => worker.client },
  { title: 'Reads', cell: worker => worker.reads || html`<${Badge}>no partition<//>` },
];

/** @param {{group: {members: Worker[], memberCount: number}, params: Record<string, string | undefined>}} props */
export function Workers({ group: { members, memberCount }, params }) {
  const offset = Math.max(0, Number(params.skip) || 0);
  const rows = members.slice(offset, offset + rowsOfPage);
  return html`
    <${Table} name="Workers" rows=${rows} keyOf=${(/** @type {Worker} */ worker) => worker.id} columns=${workerColumns}
      nothing=${memberCount ? 'This page has no workers.' : 'No worker is running.'} />
    <${Pager} name="skip" page=${{ total: members.length, offset, rows }} />
    ${memberCount > members.length && html`<p class="soft">These are the first of ${plural(memberCount, 'worker')}.</p>`}`;
}
