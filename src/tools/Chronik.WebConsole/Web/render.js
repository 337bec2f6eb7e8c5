// Makes the DOM match what the components return. Everything on the page has an instance, which remembers what it showed last.
// An instance is kept, with its DOM nodes and its state, while its type and its key stay the same. Without a key, its position counts.
import { arrangeChildren } from './domOrder.js';
import { releaseRef, updateField, updateProps } from './domProps.js';
import { Hooks } from './hooks.js';
import { VirtualNode } from './html.js';
import { cancelRender, flushUpdates, scheduleDomWork, scheduleRender } from './scheduler.js';

/** @import { DomElement } from './domProps.js' */
/** @import { Component, Props } from './html.js' */
/** @typedef {InstanceType<typeof VirtualNode>} Wanted */
/** @typedef {TextInstance | ElementInstance | ComponentInstance} Instance */

const svgNamespace = 'http://www.w3.org/2000/svg';

// No template can name an element like this.
const textType = '#text';

/**
 * An array is shown as a component of its own, so its length does not shift the positions of the siblings after it.
 * @type {Component}
 */
const List = ({ children }) => children;

/**
 * Shows content in an empty element. When this returns, the DOM is complete and the layout effects have run.
 * @param {unknown} content
 * @param {DomElement} container
 */
export function render(content, container) {
  const root = new ElementInstance(container.localName, null, container, 0);
  scheduleRender({ depth: 0, render: () => root.update({ children: content }) });
  flushUpdates();
}

class TextInstance {
  type = textType;
  key = null;
  node = document.createTextNode('');

  /** @param {Props} props */
  update({ text }) {
    // Writing the same text again would clear the user's selection.
    if (this.node.data !== text) this.node.data = String(text);
  }

  /** @returns {ChildNode[]} */
  domNodes() {
    return [this.node];
  }

  unmount() {
    // A text has nothing to clean up.
  }
}

class ElementInstance {
  /** @type {Props} */
  props = {};
  /** @type {(Instance | null)[]} */
  children = [];

  /**
   * @param {string} type
   * @param {unknown} key
   * @param {DomElement} element
   * @param {number} depth
   */
  constructor(type, key, element, depth) {
    this.type = type;
    this.key = key;
    this.element = element;
    this.depth = depth;
  }

  /** @param {Props} props */
  update(props) {
    updateProps(this.element, this.props, props);
    this.props = props;
    this.children = updateChildren(this.children, props.children, this, this.depth + 1);
    this.arrange();
  }

  arrange = () => {
    arrangeChildren(this.element, domNodesOf(this.children));
    updateField(this.element, this.props);
  };

  /** @returns {ChildNode[]} */
  domNodes() {
    return [this.element];
  }

  unmount() {
    for (const child of this.children) child?.unmount();
    releaseRef(this.element, this.props.ref);
  }
}

class ComponentInstance {
  /** @type {Props} */
  props = {};
  /** @type {(Instance | null)[]} */
  children = [];
  hooks = new Hooks(() => scheduleRender(this));

  /**
   * @param {Component} type
   * @param {unknown} key
   * @param {ElementInstance} host The nearest element around it, which holds its DOM nodes.
   * @param {number} depth
   */
  constructor(type, key, host, depth) {
    this.type = type;
    this.key = key;
    this.host = host;
    this.depth = depth;
  }

  /** @param {Props} props */
  update(props) {
    cancelRender(this);
    this.props = props;
    this.children = updateChildren(this.children, this.#output(), this.host, this.depth + 1);
    // After the children, so that an effect finds their effects done: a dialog is open before its owner sets the focus.
    this.hooks.scheduleEffects();
  }

  /** The scheduler calls this after a change of state. The host is arranged once, however many of its rows have changed. */
  render() {
    this.update(this.props);
    scheduleDomWork(this.host.arrange);
  }

  #output() {
    try {
      return this.hooks.render(() => this.type(this.props));
    } catch (error) {
      return reportFailure(error);
    }
  }

  /** @returns {ChildNode[]} */
  domNodes() {
    return domNodesOf(this.children);
  }

  unmount() {
    cancelRender(this);
    // Before the children, so that a clean-up still finds its refs.
    this.hooks.unmount();
    for (const child of this.children) child?.unmount();
  }
}

/** @param {(Instance | null)[]} instances */
const domNodesOf = instances => instances.flatMap(instance => instance?.domNodes() ?? []);

/**
 * Logs an error, and returns the text to show in place of the faulty part. Old figures must not stay there as if they were current.
 * @param {unknown} error
 */
function reportFailure(error) {
  console.error(error);
  return `This part of the page failed: ${error}`;
}

/**
 * Returns the instances for the new content. A child that shows nothing is null, and keeps its position.
 * @param {(Instance | null)[]} oldChildren
 * @param {unknown} content
 * @param {ElementInstance} host
 * @param {number} depth
 * @returns {(Instance | null)[]}
 */
function updateChildren(oldChildren, content, host, depth) {
  const wantedChildren = (Array.isArray(content) ? Array.from(content) : [content]).map(toVirtualNode);
  const keptChildren = matchChildren(oldChildren, wantedChildren);
  const kept = new Set(keptChildren);
  for (const child of oldChildren) {
    if (child && !kept.has(child)) remove(child);
  }
  return wantedChildren.map((wanted, position) => {
    if (!wanted) return null;
    const child = keptChildren[position] ?? createInstance(wanted, host, depth);
    child.update(wanted.props);
    return child;
  });
}

/**
 * @param {unknown} child
 * @returns {Wanted | null}
 */
function toVirtualNode(child) {
  if (child instanceof VirtualNode) return child;
  if (Array.isArray(child)) return new VirtualNode(List, { children: child });
  if (showsNothing.has(child)) return null;
  if (typeof child === 'string' || typeof child === 'number') return new VirtualNode(textType, { text: String(child) });
  return toVirtualNode(reportFailure(new TypeError(`A value of type ${typeof child} cannot be shown`)));
}

/** @type {Set<unknown>} What conditions such as `isOpen && html`…`` leave behind. */
const showsNothing = new Set([null, undefined, false, true, '']);

/**
 * Returns for each wanted child the old instance that can show it, or null. If a key occurs twice, only one child keeps the instance.
 * @param {(Instance | null)[]} oldChildren
 * @param {(Wanted | null)[]} wantedChildren
 */
function matchChildren(oldChildren, wantedChildren) {
  const unusedByKey = new Map(oldChildren.map(child => [child?.key, child]));
  return wantedChildren.map((wanted, position) => {
    if (!wanted) return null;
    const candidate = wanted.key === null ? oldChildren[position] : unusedByKey.get(wanted.key);
    unusedByKey.delete(wanted.key);
    if (candidate?.type !== wanted.type) return null;
    return candidate.key === wanted.key ? candidate : null;
  });
}

/**
 * @param {Wanted} wanted
 * @param {ElementInstance} host
 * @param {number} depth
 * @returns {Instance}
 */
function createInstance({ type, key }, host, depth) {
  if (type === textType) return new TextInstance();
  if (typeof type === 'function') return new ComponentInstance(type, key, host, depth);
  const isSvg = type === 'svg' || host.element.namespaceURI === svgNamespace;
  const element = isSvg ? document.createElementNS(svgNamespace, type) : document.createElement(type);
  return new ElementInstance(type, key, element, depth);
}

/**
 * The clean-ups run while the nodes are still on the page: a dialog must close before it can give the focus back.
 * @param {Instance} instance
 */
function remove(instance) {
  instance.unmount();
  for (const node of instance.domNodes()) node.remove();
}
