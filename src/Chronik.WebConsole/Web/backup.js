// Says how old the backup in the object store is, and what it lacks.
import { count, duration, plural } from './format.js';

/**
 * @typedef {{store: string, secondsBehind: number, pendingBytes: number, lostObjects: number, problem?: string, uncopiedCount: number,
 *   uncopied: string[]}} Backup
 */

const namesMax = 5;

/** @type {(backup: Backup) => string} */
export function backupSummary({ store, secondsBehind, pendingBytes, lostObjects, problem, uncopiedCount, uncopied }) {
  const state = problem || lostObjects > 0 ? 'has a problem' : 'is up to date';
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
