// The report of the cluster, and words about its nodes.
import { clock, known } from './format.js';

/**
 * @typedef {{reason: string, problem: string, isStalled: boolean, moved: number, leaving: number, staying: number,
 *   stayingNames: string[]}} Unfit
 * @typedef {{id: number, state: string, why?: string, heardAt?: number, use?: string, rack?: string, address: string, leads: number,
 *   holds: number, unfit?: Unfit, report?: {problem?: string, symptom?: string, console?: string}}} Node
 * @typedef {{all: number, leaderless: number, underMinIsr: number, underReplicated: number, moving: number, starting: number}} Counts
 * @typedef {{from: number, to: number, replicas: number}} Move
 * @typedef {{self: number, controller: number, nodes: Node[], partitions: Counts, moves: Move[],
 *   backup?: import('./backup.js').Backup}} Cluster
 */

/** @type {(node: Node, cluster: Cluster) => string} When a node last answered. */
export const since = (node, cluster) =>
  known(node.heardAt) ? `since ${clock(Number(node.heardAt) * 1000)}` : `since before node ${cluster.self} started`;
