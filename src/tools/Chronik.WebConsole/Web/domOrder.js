// Puts the children of a DOM element in order, in one pass. A node that is taken out and inserted again loses the focus, the selection
// and its scroll position, so this moves few nodes, and never the one that the user works in.

/**
 * Inserts the new nodes and moves the old ones. The caller has removed those that are no longer wanted.
 * @param {Element} parent
 * @param {Node[]} nodes
 */
export function arrangeChildren(parent, nodes) {
  /** @type {Node | null} Each node goes before the cursor. A child that the cursor skips is moved when its turn comes. */
  let cursor = parent.firstChild;
  /** @type {Node | null | undefined} Looked up only when the order differs, because asking for the selection can force a layout. */
  let pinned;
  for (const node of nodes) {
    if (node === cursor) {
      cursor = node.nextSibling;
    } else if (node.parentNode !== parent) {
      parent.insertBefore(node, cursor);
    } else {
      if (pinned === undefined) pinned = childInUse(parent);
      if (canStay(node, cursor, pinned)) cursor = node.nextSibling;
      else move(parent, node, cursor);
    }
  }
}

/**
 * @param {Node} node
 * @param {Node | null} cursor
 * @param {Node | null} pinned
 */
function canStay(node, cursor, pinned) {
  if (node === pinned) return true;
  if (cursor === pinned) return false;
  // When one row goes down the list, skipping it saves moving all the rows that it passes.
  return cursor?.nextSibling === node;
}

/**
 * Returns the child that has the focus, or else the one in which the selected text starts.
 * @param {Element} parent
 */
const childInUse = parent => childAround(parent, document.activeElement) ?? childAround(parent, document.getSelection()?.anchorNode);

/**
 * @param {Element} parent
 * @param {Node | null | undefined} descendant
 */
function childAround(parent, descendant) {
  let node = descendant ?? null;
  while (node && node.parentNode !== parent) node = node.parentNode;
  return node;
}

/**
 * @param {Element & { moveBefore?: (node: Node, before: Node | null) => void }} parent
 * @param {Node} node
 * @param {Node | null} before
 */
function move(parent, node, before) {
  // moveBefore keeps the state of the node, but not all browsers have it.
  if (parent.moveBefore) parent.moveBefore(node, before);
  else parent.insertBefore(node, before);
}
