// A picture of the cluster: its nodes by place, what each leads and holds, and the replicas that move between them.
import { useLayoutEffect, useRef, useState } from './hooks.js';
import { html } from './html.js';
import { inLanes, roomFor, shapeOf } from './arrows.js';
import { count, number, plural } from './format.js';

/**
 * @import { Arrow, Box } from './arrows.js'
 * @import { Cluster, Move, Node } from './nodeWords.js'
 */

const arrowsMax = 8;
const uprightArrowsMax = 5;

// The least widths in a row, with the gaps of page.css.
const nodeWidth = 88;
const placeWidth = 18;

/** @type {(node: Node) => string} */
export const toneOf = node => node.state === 'down' ? 'bad' : node.state === 'up' && !node.unfit && !node.report?.problem ? 'good' : 'warn';

/** @type {(node: Node, cluster: Cluster) => string[]} */
const rolesOf = (node, cluster) =>
  [node.unfit?.reason ?? '', node.id === cluster.controller ? 'controller' : '', node.use ?? ''].filter(Boolean);

/** @type {(move: Move) => string} */
const moveInWords = move => `${plural(move.replicas, 'replica')} moving from node ${move.from} to node ${move.to}.`;

/** @type {(cluster: Cluster) => string} */
const inWords = cluster => [
  ...cluster.nodes.map(node => `Node ${node.id}${node.rack ? ` in ${node.rack}` : ''}: `
    + `${[node.state, ...rolesOf(node, cluster)].join(', ')}, leads ${count(node.leads)} and holds ${plural(node.holds, 'partition')}.`),
  ...cluster.moves.map(moveInWords),
].join(' ');

/** @type {(nodes: Node[]) => {name: string, nodes: Node[]}[]} */
const byPlace = nodes => [...new Set(nodes.map(node => node.rack ?? ''))].sort()
  .map(name => ({ name, nodes: nodes.filter(node => (node.rack ?? '') === name) }));

/** @param {{node: Node, cluster: Cluster}} props */
function Tile({ node, cluster }) {
  const most = Math.max(1, ...cluster.nodes.map(one => one.holds));
  const share = (/** @type {number} */ partitions) => ({ width: `${Math.min(100, 100 * partitions / most)}%` });
  const words = [...node.state === 'up' ? [] : [node.state], ...rolesOf(node, cluster)];
  return html`
    <div class="tile ${toneOf(node)}" title=${node.address}>
      <div>
        <p class="who"><b>Node ${node.id}</b><span class=${node.unfit ? 'unfit' : words[0]}>${words.join(', ') || 'up'}</span></p>
        <p class="load"><i class="holds" style=${share(node.holds)} /><i class="leads" style=${share(node.leads)} /></p>
        <p class="counts">
          <span class="leads">leads <b>${count(node.leads)}</b></span><span class="holds">holds <b>${count(node.holds)}</b></span>
        </p>
      </div>
    </div>`;
}

/** @param {{arrows: Arrow[], boxes: Box[], isUpright: boolean}} props */
const Arrows = ({ arrows, boxes, isUpright }) => {
  const shapes = arrows.map(arrow => ({ ...shapeOf(arrow, arrows, boxes, isUpright), text: String(number(arrow.replicas)) }));
  return html`
    <svg>
      ${shapes.map(({ line, head }) => html`<path class="way" d=${line} /><path d=${head} />`)}
      ${shapes.map(({ label: [x, y], text }) => html`
        <rect x=${x - 7 - 3.5 * text.length} y=${y - 9} width=${14 + 7 * text.length} height="18" rx="9" />
        <text x=${x} y=${y + 4}>${text}</text>`)}
    </svg>`;
};

/** @type {(picture: HTMLElement, isUpright: boolean) => Box[]} */
const measure = (picture, isUpright) => Array.from(picture.querySelectorAll('.tile'), tile => {
  const { offsetLeft: left, offsetTop: top, offsetWidth: width, offsetHeight: height } = /** @type {HTMLElement} */ (tile);
  return isUpright ? { start: top, length: height, edge: left + width } : { start: left, length: width, edge: top + height };
});

/** @param {{cluster: Cluster}} props */
export function ClusterPicture({ cluster }) {
  const picture = /** @type {{current: HTMLElement}} */ (useRef());
  const [width, setWidth] = useState(0);
  const [boxes, setBoxes] = useState(/** @type {Box[]} */ ([]));
  const places = byPlace(cluster.nodes);
  const line = places.flatMap(place => place.nodes.map(node => node.id));
  const moves = cluster.moves.filter(move => line.includes(move.from) && line.includes(move.to));

  // Arrows need the nodes in one line. Without arrows, the nodes may fill several.
  const fitsRow = line.length * nodeWidth + places.length * placeWidth <= width;
  const isUpright = !fitsRow && moves.length > 0;
  const drawn = moves.slice(0, isUpright ? uprightArrowsMax : arrowsMax);
  const arrows = inLanes(drawn.map(move => ({ ...move, from: line.indexOf(move.from), to: line.indexOf(move.to) })));
  const room = `${roomFor(arrows)}px`;

  useLayoutEffect(() => {
    const follow = () => setWidth(picture.current.clientWidth);
    follow();
    addEventListener('resize', follow);
    return () => removeEventListener('resize', follow);
  }, []);
  useLayoutEffect(() => setBoxes(measure(picture.current, isUpright)), [cluster, width]);

  const others = moves.slice(drawn.length).reduce((sum, move) => sum + move.replicas, 0);
  return html`
    <div ref=${picture} class="picture ${isUpright ? 'upright' : fitsRow ? 'row' : 'wrapped'}" role="img" aria-label=${inWords(cluster)}
      style=${isUpright ? { paddingRight: room } : { paddingBottom: room }}>
      ${places.map(place => html`
        <div key=${place.name} class="place ${places.some(one => one.name) ? 'framed' : ''}" style=${{ flexGrow: place.nodes.length }}>
          ${places.some(one => one.name) && html`<p>${place.name || 'no rack'}</p>`}
          <div>${place.nodes.map(node => html`<${Tile} key=${node.id} node=${node} cluster=${cluster} />`)}</div>
        </div>`)}
      ${arrows.length > 0 && boxes.length === line.length && html`<${Arrows} ...${{ arrows, boxes, isUpright }} />`}
    </div>
    ${moves.length > 0 && html`
      <p class="soft legend">Arrows count the replicas that are moving.${others > 0 && ` Not drawn: ${plural(others, 'replica')}.`}</p>`}`;
}
