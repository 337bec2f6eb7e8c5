// Decides when components render and when effects run. All state changes of one event lead to one update of the page:
//   1. The changed components render, parents first.
//   2. The DOM nodes are put in their order.
//   3. Layout effects run. If they change state, the update repeats before the browser paints.
//   4. The other effects run in a later task, or before the next update if that comes first.

/** @typedef {{ depth: number, render: () => void }} Renderable */
/** @typedef {{ cleanUp: () => void, run: () => void }} Effect */

// A component that changes its state in every update would freeze the tab.
const maxRepeats = 50;

/** @type {Set<Renderable>} */
const changedComponents = new Set();
/** @type {Set<() => void>} */
const domWork = new Set();
/** @type {Set<Effect>} */
const layoutEffects = new Set();
/** @type {Set<Effect>} */
const laterEffects = new Set();

/** @param {Renderable} component */
export function scheduleRender(component) {
  if (changedComponents.size === 0) queueMicrotask(flushUpdates);
  changedComponents.add(component);
}

/** @param {Renderable} component */
export function cancelRender(component) {
  changedComponents.delete(component);
}

/**
 * The same function runs once in an update, however often it is scheduled.
 * @param {() => void} work
 */
export function scheduleDomWork(work) {
  domWork.add(work);
}

/** @param {Effect} effect */
export function scheduleLayoutEffect(effect) {
  layoutEffects.add(effect);
}

/** @param {Effect} effect */
export function scheduleLaterEffect(effect) {
  if (laterEffects.size === 0) setTimeout(() => runEffects(laterEffects));
  laterEffects.add(effect);
}

/** Updates the page now. */
export function flushUpdates() {
  for (let repeats = 0; changedComponents.size > 0; repeats++) {
    if (repeats === maxRepeats) {
      changedComponents.clear();
      console.error(new Error(`Stopped after ${maxRepeats} updates in a row: a component changes state each time that it renders`));
      return;
    }
    runEffects(laterEffects);
    renderChangedComponents();
    for (const work of takeAll(domWork)) work();
    runEffects(layoutEffects);
  }
}

/**
 * Logs an error instead of throwing it, so that one faulty component does not leave the page half updated.
 * @param {() => void} work
 */
export function logErrors(work) {
  try {
    work();
  } catch (error) {
    console.error(error);
  }
}

function renderChangedComponents() {
  const parentsFirst = [...changedComponents].sort((one, other) => one.depth - other.depth);
  for (const component of parentsFirst) {
    // A parent may have rendered or removed it meanwhile.
    const isStillDue = changedComponents.delete(component);
    if (isStillDue) component.render();
  }
}

/**
 * All clean-ups come first, so that none of them undoes what another effect has just set up.
 * @param {Set<Effect>} queue
 */
function runEffects(queue) {
  const effects = takeAll(queue);
  for (const effect of effects) logErrors(effect.cleanUp);
  for (const effect of effects) logErrors(effect.run);
}

/**
 * @template Item
 * @param {Set<Item>} queue
 */
function takeAll(queue) {
  const items = [...queue];
  queue.clear();
  return items;
}
