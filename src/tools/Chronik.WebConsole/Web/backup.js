// Says how old the backup in the object store is, and what it lacks.
import { bytes, count, duration, moment, plural } from './format.js';

/**
 * @typedef {{store: string, secondsBehind: number, pendingBytes: number, lostObjects: number, problem?: string, uncopiedCount: number,
 *   uncopied: string[], unknownPartitions?: number, hasUnknownAge?: boolean, warnings?: string[], restorableTo?: string,
 *   heldBackBy?: string}} Backup
 */

const namesMax = 5;

/** @type {(cluster: import('./nodeWords.js').Cluster) => boolean} Only a partition's leader knows how far its copy is. */
const allLeadersAnswer = ({ partitions, nodes }) => partitions.leaderless === 0 && nodes.every(node => node.report || node.leads === 0);

/** @type {(backup: Backup, cluster: import('./nodeWords.js').Cluster) => string} Why the backup may lack more than it says. */
function doubtOf({ unknownPartitions = 0 }, cluster) {
  if (!allLeadersAnswer(cluster)) return ': some partitions have no leader that answers';
  return unknownPartitions > 0 ? `: the state of ${plural(unknownPartitions, 'partition')} is unknown` : '';
}

/** @type {(backup: Backup, doubt: string) => string} */
function stateOf({ secondsBehind, pendingBytes, lostObjects, problem, unknownPartitions = 0, hasUnknownAge }, doubt) {
  const orMore = doubt && `, or more${doubt}`;
  if (pendingBytes > 0 && !hasUnknownAge) return `is ${duration(Math.max(1, Math.ceil(secondsBehind)))} behind${orMore}`;
  if (pendingBytes > unknownPartitions) return `is ${bytes(pendingBytes)} behind, for an unknown time${doubt}`;
  if (problem || lostObjects > 0) return 'has a problem';
  return doubt ? `may be behind${doubt}` : 'is up to date';
}

/** @type {(backup: Backup) => string} */
function restorePointOf({ restorableTo, heldBackBy }) {
  const time = restorableTo ? ` It is restorable to ${moment(Date.parse(restorableTo))}.` : '';
  return heldBackBy ? `${time} The next restore point waits for ${heldBackBy}.` : time;
}

/** @type {(backup: Backup, cluster: import('./nodeWords.js').Cluster) => string} */
export function backupSummary(backup, cluster) {
  const { store, uncopiedCount, uncopied } = backup;
  const age = stateOf(backup, doubtOf(backup, cluster));
  const more = uncopiedCount > namesMax ? ` and ${count(uncopiedCount - namesMax)} more` : '';
  const lacks = uncopiedCount > 0 ? ` It lacks ${plural(uncopiedCount, 'topic')}: ${uncopied.slice(0, namesMax).join(', ')}${more}.` : '';
  return `The backup in ${store} ${age}.${restorePointOf(backup)}${lacks}`;
}
