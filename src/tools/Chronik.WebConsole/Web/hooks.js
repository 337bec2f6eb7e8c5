// What a component remembers between renders: state, refs and effects. Hooks are told apart by the order of their calls,
// so a component must call the same hooks each time.
import { logErrors, scheduleLaterEffect, scheduleLayoutEffect } from './scheduler.js';

/** @import { Effect } from './scheduler.js' */
/** @typedef {() => unknown} Setup The work of an effect. It may return a function that cleans up. */

/** @type {InstanceType<typeof Hooks> | null} */
let rendering = null;

/** The hooks of one component on the page. */
export const Hooks = class {
  /** @type {{ name: string, memory: unknown }[]} */
  #slots = [];
  #nextSlot = 0;
  #hasRendered = false;
  /** @type {(() => void)[]} Schedule the effects of the current render. */
  effectRequests = [];
  /** @type {Effect[]} */
  effects = [];
  isUnmounted = false;

  /** @param {() => void} onStateChange */
  constructor(onStateChange) {
    this.onStateChange = onStateChange;
  }

  /**
   * Calls a component, and lets it use these hooks.
   * @param {() => unknown} component
   */
  render(component) {
    rendering = this;
    this.#nextSlot = 0;
    this.effectRequests = [];
    try {
      const output = component();
      if (this.#nextSlot < this.#slots.length) throw changedHooksError();
      this.#hasRendered = true;
      return output;
    } catch (error) {
      this.effectRequests = []; // They would look for elements that are not there.
      throw error;
    } finally {
      rendering = null;
    }
  }

  /**
   * Returns the memory of the hook that is being called. The first render creates it.
   * @template Memory
   * @param {string} name
   * @param {() => Memory} create
   */
  remember(name, create) {
    if (!this.#hasRendered) this.#slots[this.#nextSlot] ??= { name, memory: create() };
    const slot = this.#slots[this.#nextSlot++];
    if (slot?.name !== name) throw changedHooksError();
    return /** @type {Memory} */ (slot.memory);
  }

  scheduleEffects() {
    for (const request of this.effectRequests) request();
  }

  unmount() {
    this.isUnmounted = true;
    for (const effect of this.effects) logErrors(effect.cleanUp);
  }
};

const changedHooksError = () => new Error('A component must call the same hooks in the same order each time that it renders');

function currentHooks() {
  if (!rendering) throw new Error('A hook can only be called while a component renders');
  return rendering;
}

/**
 * Returns a value, and a function that changes it and renders the component again. That function stays the same, and does nothing
 * once the component has left the page.
 * @template Value
 * @param {Value | (() => Value)} initial The first value, or a function that computes it.
 * @returns {[Value, (next: Value | ((current: Value) => Value)) => void]}
 */
export function useState(initial) {
  const hooks = currentHooks();
  const state = hooks.remember('useState', () => ({
    value: initial instanceof Function ? initial() : initial,
    /** @param {Value | ((current: Value) => Value)} next */
    set(next) {
      if (hooks.isUnmounted) return;
      const value = next instanceof Function ? next(state.value) : next;
      if (Object.is(value, state.value)) return;
      state.value = value;
      hooks.onStateChange();
    },
  }));
  return [state.value, state.set];
}

/**
 * Returns the same object in each render. Changing it renders nothing. With ref=${…} on an element, `current` is that element.
 * @template Value
 * @param {Value} [initial]
 */
export function useRef(initial) {
  return currentHooks().remember('useRef', () => ({ current: initial }));
}

/**
 * Runs after the DOM has changed and before the browser paints: for the focus, and for listeners that must not miss an event.
 * @param {Setup} setup
 * @param {unknown[]} [dependencies] The effect runs again when one of them changes; without the list, after each render.
 */
export function useLayoutEffect(setup, dependencies) {
  requestEffect('useLayoutEffect', scheduleLayoutEffect, setup, dependencies);
}

/**
 * Like useLayoutEffect, for work that need not delay the update.
 * @param {Setup} setup
 * @param {unknown[]} [dependencies]
 */
export function useEffect(setup, dependencies) {
  requestEffect('useEffect', scheduleLaterEffect, setup, dependencies);
}

/**
 * @param {string} name
 * @param {(effect: Effect) => void} schedule
 * @param {Setup} setup
 * @param {unknown[] | undefined} dependencies
 */
function requestEffect(name, schedule, setup, dependencies) {
  const hooks = currentHooks();
  const effect = hooks.remember(name, () => createEffect(hooks));
  if (areSame(effect.dependencies, dependencies)) return;
  hooks.effectRequests.push(() => {
    effect.setup = setup;
    effect.dependencies = dependencies;
    schedule(effect);
  });
}

/** @param {InstanceType<typeof Hooks>} hooks */
function createEffect(hooks) {
  /** @type {unknown} What the last setup returned. */
  let result;
  /** @type {Effect & { setup?: Setup, dependencies?: unknown[] }} */
  const effect = {
    run() {
      result = effect.setup?.();
    },
    cleanUp() {
      const undo = result;
      result = undefined;
      if (typeof undo === 'function') undo();
    },
  };
  hooks.effects.push(effect);
  return effect;
}

/**
 * @param {unknown[] | undefined} before
 * @param {unknown[] | undefined} now
 */
function areSame(before, now) {
  if (!before || !now) return false;
  return before.length === now.length && before.every((value, index) => Object.is(value, now[index]));
}
