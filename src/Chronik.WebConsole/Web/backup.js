// Says how old the backup in the object store is, and what it lacks.
import { count, duration, plural } from './format.js';

/**
 * @typedef {{store: string, secondsBehind: number, pendingBytes: number, lostObjects: number, problem?: string, uncopiedCount: number,
 *   uncopied: string[]}} Backup
 */

const namesMax = 5;

/** @type {(cluster: import('./outage.js').Cluster) => boolean} Only a partition's leader knows how far its copy is. */
const allLeadersAnswer = ({ partitions, nodes }) => partitions.leaderless === 0 && nodes.every(node => node.report || node.leads === 0);

/** @type {(backup: Backup, cluster: import('./outage.js').Cluster) => string} */
export function backupSummary({ store, secondsBehind, pendingBytes, lostObjects, problem, uncopiedCount, uncopied }, cluster) {
  const faultless = allLeadersAnswer(cluster) ? 'is up to date' : 'may be behind: some partitions have no leader that answers';
  const state = problem || lostObjects > 0 ? 'has a problem' : faultless;
  const age = pendingBytes > 0 ? `is ${duration(Math.ceil(secondsBehind))} behind` : state;
  const more = uncopiedCount > namesMax ? ` and ${count(uncopiedCount - namesMax)} more` : '';
  const lacks = uncopiedCount > 0 ? ` It lacks ${plural(uncopiedCount, 'topic')}: ${uncopied.slice(0, namesMax).join(', ')}${more}.` : '';
  return `The backup in ${store} ${age}.${lacks}`;
}

/** @type {(backup?: Backup) => import('./outage.js').Finding[]} */
export function backupFindings(backup) {
  if (backup?.problem) return [{ kind: 'warn', what: 'Nothing is copied to the backup.', more: backup.problem }];
  if (!backup?.lostObjects) return [];
  const what = `The backup lacks ${plural(backup.lostObjects, 'object')} that the brokers cannot replace by themselves.`;
  return [{ kind: 'bad', what, todo: 'Put them back. This command names the records:', command: 'verify --quick' }];
}
