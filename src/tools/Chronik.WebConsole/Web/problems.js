// Chooses what the page shows of the list of problems. The node writes its entries.
import { plural } from './format.js';

/**
 * @typedef {{kind: string, level: string, what: string, command: string, more?: string, clients?: string, advice?: string,
 *   sinceMs?: number, page?: string}} Problem
 * @typedef {{data?: {problems: Problem[], more?: number}, error?: Error}} Polled
 */

const ofOneKindMax = 3;

// The other kinds come with the report of the cluster, which is polled more often.
const ofQueuesAndGroups = ['blocked-delivery', 'dropped-records', 'held-records', 'dead-letters', 'group'];

/** @type {(polled: Polled) => Problem[]} An old answer says nothing about the present. */
const present = ({ data, error }) => data && !error ? data.problems : [];

/** @type {(cluster: Polled, failures: Polled) => Problem[]} The serious ones come first. */
export function shownProblems(cluster, failures) {
  const kinds = ofQueuesAndGroups.map(kind => present(failures).filter(one => one.kind === kind));
  const shown = kinds.flatMap(all => all.slice(0, ofOneKindMax));
  const rest = kinds.flat().length + (failures.error ? 0 : failures.data?.more ?? 0) - shown.length;
  const all = [...present(cluster), ...shown];
  const what = `Groups, schedules and queues have ${plural(rest, 'more problem')}.`;
  return [
    ...all.filter(one => one.level === 'bad'), ...all.filter(one => one.level !== 'bad'),
    ...rest > 0 ? [{ kind: 'more', level: 'warn', what, advice: 'This command lists more:', command: 'chronik cluster status' }] : [],
  ];
}
