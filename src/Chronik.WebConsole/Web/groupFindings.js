// The groups that need attention, for the overview and the header.
import { link } from './address.js';
import { usePolled } from './api.js';
import { count, duration } from './format.js';

/**
 * @typedef {{id: string, condition: string, reason: string, advice: string, behindSeconds?: number}} Group
 * @typedef {{kind: 'bad' | 'warn', what: string, todo?: string, href?: string}} Finding
 * @typedef {{data?: {total: number, rows: Group[], attention?: {total: number, worst: Group[]}}, error?: Error}} PolledGroups
 */

// The answer to this request comes with the page.
const slowest = { order: 'lag', limit: 5 };

// The header needs only `attention`, which comes with the shortest page, too.
const shortest = { limit: 1 };

/** @type {(isOverview: boolean) => PolledGroups} One poll serves the header and the overview. */
export const useGroups = isOverview => usePolled('groups', isOverview ? slowest : shortest, isOverview ? 5 : 10);

/** @type {(groups: PolledGroups) => PolledGroups} The header's answer stays while the overview's is loading, but has too few rows. */
export const slowestOf = groups =>
  groups.data && groups.data.rows.length < Math.min(groups.data.total, slowest.limit) ? { error: groups.error } : groups;

/** @type {(group: Group) => string} */
const nameOf = group => group.id || '(empty id)';

/** @type {(group: Group) => Finding['kind']} */
const kindOf = group => group.condition === 'Stuck' ? 'bad' : 'warn';

/** @type {(group: Group) => string} */
function inShort({ condition, behindSeconds }) {
  const behind = behindSeconds ? `${duration(behindSeconds)} behind` : '';
  return condition === 'Behind' ? behind : [condition.toLowerCase(), behind].filter(Boolean).join(', ');
}

/** @type {(group: Group) => Finding} */
const aboutOne = group => ({
  kind: kindOf(group), what: `The group ${nameOf(group)} is ${inShort(group)}. ${group.reason}`, todo: group.advice,
  href: link(['groups', group.id], {}),
});

/** @type {(named: Group[], total: number) => Finding} */
function aboutMany(named, total) {
  const names = named.map(group => `${nameOf(group)} (${inShort(group)})`).join(', ');
  const rest = total > named.length ? ` and ${count(total - named.length)} others` : '';
  return { kind: kindOf(named[0]), what: `${count(total)} more groups need attention: ${names}${rest}.`, href: link(['groups'], {}) };
}

/** @type {(groups: PolledGroups) => Finding[]} One for the worst group, and one for all others. */
export function findingsOfGroups({ data }) {
  const { total = 0, worst = [] } = data?.attention ?? {};
  return total <= 2 ? worst.map(aboutOne) : [aboutOne(worst[0]), aboutMany(worst.slice(1), total - 1)];
}
