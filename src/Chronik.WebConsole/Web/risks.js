// The message about topics that the loss of one node or rack would stop.
import { count, plural } from './format.js';

/** @typedef {{topic: string, loss: string, reason: string, cure: string}} Risk */

/** @type {(cluster: import('./outage.js').Cluster) => import('./outage.js').Finding[]} */
export function riskFindings({ atRisk = [], atRiskCount = 0 }) {
  if (!atRisk.length) return [];
  const losses = [...new Set(atRisk.map(risk => risk.loss))].sort().join(' or ');
  const rest = atRiskCount - atRisk.length;
  const cures = new Set(atRisk.map(risk => risk.cure));
  return [{
    kind: 'warn',
    what: `The loss of one ${losses} would stop ${plural(atRiskCount, 'topic')}.`,
    more: atRisk.map(risk => `${risk.topic}: ${risk.reason}.`).join(' ') + (rest > 0 ? ` And ${count(rest)} more.` : ''),
    todo: `Run ${[...cures].join('; ')}. This command names each topic with its cure:`,
    command: 'status',
  }];
}
