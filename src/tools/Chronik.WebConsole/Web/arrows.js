// Lays out arrows between boxes that stand in a line. The arrows run beside the line, so none crosses a box.

/**
 * @typedef {{from: number, to: number, replicas: number}} Link The ends are places in the line.
 * @typedef {Link & {lane: number}} Arrow Lane 0 is next to the boxes.
 * @typedef {{start: number, length: number, edge: number}} Box Where it is along the line, and where its side with the arrows is.
 */

const firstLane = 32;
const laneStep = 24;
const corner = 8;

/** @type {(link: Link) => number} */
const spanOf = link => Math.abs(link.to - link.from);

/** @type {(one: Link, other: Link) => boolean} Arrows that only meet at a box can share a lane. */
const overlap = (one, other) =>
  Math.min(one.from, one.to) < Math.max(other.from, other.to) && Math.min(other.from, other.to) < Math.max(one.from, one.to);

/** @type {(links: Link[]) => Arrow[]} Short arrows get the inner lanes. */
export function inLanes(links) {
  /** @type {Arrow[]} */
  const arrows = [];
  for (const link of links.toSorted((one, other) => spanOf(one) - spanOf(other))) {
    const taken = new Set(arrows.filter(arrow => overlap(arrow, link)).map(arrow => arrow.lane));
    let lane = 0;
    while (taken.has(lane)) lane++;
    arrows.push({ ...link, lane });
  }
  return arrows;
}

/** @type {(arrows: Arrow[]) => number} The pixels that the lanes need beside the boxes. */
export const roomFor = arrows => arrows.length ? firstLane + laneStep * Math.max(...arrows.map(arrow => arrow.lane)) + 12 : 0;

/** @type {(arrow: Arrow, place: number, arrows: Arrow[], box: Box) => number} Spreads the ends at a box, so that lanes nest. */
function portOf(arrow, place, arrows, box) {
  const rank = (/** @type {Arrow} */ one) => Math.sign(one.from + one.to - 2 * place) * (arrows.length - one.lane);
  const ends = arrows.filter(one => one.from === place || one.to === place).sort((one, other) => rank(one) - rank(other));
  return box.start + box.length * (ends.indexOf(arrow) + 1) / (ends.length + 1);
}

/**
 * The paths of an arrow's line and head, and the middle of its label.
 * @param {Arrow} arrow
 * @param {Arrow[]} arrows
 * @param {Box[]} boxes
 * @param {boolean} isUpright True if the boxes stand below each other.
 */
export function shapeOf(arrow, arrows, boxes, isUpright) {
  const point = (/** @type {number} */ along, /** @type {number} */ across) => isUpright ? [across, along] : [along, across];
  const [from, to] = [arrow.from, arrow.to].map(place => portOf(arrow, place, arrows, boxes[place]));
  const edge = Math.max(...boxes.map(box => box.edge));
  const lane = edge + firstLane + laneStep * arrow.lane;
  const turn = Math.sign(to - from) * corner;
  const tip = boxes[arrow.to].edge + 1;
  return {
    line: `M${point(from, boxes[arrow.from].edge)}L${point(from, lane - corner)}Q${point(from, lane)} ${point(from + turn, lane)}`
      + `L${point(to - turn, lane)}Q${point(to, lane)} ${point(to, lane - corner)}L${point(to, tip + 6)}`,
    head: `M${point(to, tip)}L${point(to - 4.5, tip + 8)}L${point(to + 4.5, tip + 8)}Z`,
    label: point((from + to) / 2, lane),
  };
}
