// The message about a node that runs, but should not lead: why, what has moved, and what stays on it and suffers.
import { count, plural } from './format.js';

/**
 * @typedef {{reason: string, problem: string, isStalled: boolean, moved: number, leaving: number, staying: number,
 *   stayingNames: string[]}} Unfit
 */

/** @type {Record<string, string>} */
const cures = {
  'slow-disk': 'Check its disk, and stop no other node meanwhile.',
  'full-disk': 'Free space on its disk, or enlarge it.',
  'cut-off': 'Repair the network between the nodes.',
  'stalled': 'Check its disk, and read its log. If the stall lasts, restart it, but stop no other node.',
  'failed-storage': 'Check its disk and its data folder, and restart it. Stop no other node meanwhile.',
};

/** @type {(unfit: Unfit) => string} What happens to clients of the partitions that the node still leads. */
function suffering({ reason, isStalled }) {
  if (reason === 'failed-storage') return 'writes fail';
  if (isStalled) return 'producers and consumers wait, and then time out';
  if (reason === 'full-disk') return 'writes are refused';
  return reason === 'slow-disk' ? 'writes are slow' : 'its faults still affect clients';
}

/** @type {(unfit: Unfit) => string} */
function leaderships({ moved, leaving, staying, stayingNames }) {
  const rest = staying > stayingNames.length ? ` and ${count(staying - stayingNames.length)} more` : '';
  return [
    moved > 0 && `Other nodes lead ${plural(moved, 'partition')} in its place.`,
    leaving > 0 && `It has not handed over ${plural(leaving, 'partition')} yet.`,
    staying > 0 && `It keeps leading what no other node can lead better: ${stayingNames.join(', ')}${rest}.`,
  ].filter(Boolean).join(' ');
}

/** @type {(id: number, unfit: Unfit) => import('./outage.js').Finding} */
export function unfitFinding(id, unfit) {
  const led = unfit.leaving + unfit.staying;
  const isDemoted = unfit.reason === 'demoted';
  return {
    kind: unfit.isStalled || (unfit.reason === 'full-disk' && led > 0) ? 'bad' : 'warn',
    what: `Node ${id}: ${unfit.problem.replace(/\.?$/, '.')}`,
    more: leaderships(unfit),
    clients: led > 0 ? `It leads ${plural(led, 'partition')}. There, ${suffering(unfit)}.`
      : 'It leads no partition, so they use other nodes.',
    todo: isDemoted ? 'When it may lead again, run:' : `${cures[unfit.reason] ?? 'Read its log.'} This command shows the state:`,
    command: isDemoted ? `demote ${id} --cancel` : 'status',
  };
}
