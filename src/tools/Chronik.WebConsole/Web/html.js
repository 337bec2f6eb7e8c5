// The template tag: html`<p>${text}</p>` describes a part of the page as virtual nodes. render.js makes the DOM match them.
import { parseTemplate } from './htmlParser.js';

/** @import { Attribute, Piece, Tag } from './htmlParser.js' */
/** @typedef {Record<string, unknown>} Props */
/** @typedef {(props: Props) => unknown} Component Returns what to show: a virtual node, a text, a number, an array of these, or nothing. */

/** An element or a component that a view wants to show. It is a class so that no JSON from the broker can pass for one. */
export const VirtualNode = class {
  /**
   * @param {string | Component} type
   * @param {Props} attributes
   */
  constructor(type, { key, ...props }) {
    this.type = type;
    /** Tells siblings apart when their order changes. */
    this.key = key ?? null;
    /** @type {Props} */
    this.props = props;
  }
};

// JavaScript passes the same array of strings each time that it runs a template, so each template is parsed once.
/** @type {WeakMap<readonly string[], (Tag | Piece)[]>} */
const parsedTemplates = new WeakMap();

/**
 * htmlParser.js describes the syntax.
 * @param {readonly string[]} strings
 * @param {unknown[]} values
 */
export function html(strings, ...values) {
  const parsed = parsedTemplates.get(strings) ?? parseTemplate(strings);
  parsedTemplates.set(strings, parsed);
  return fillChildren(parsed, values);
}

/**
 * A single child is not put into an array, so a component can take a function as its child.
 * @param {(Tag | Piece)[]} children
 * @param {unknown[]} values
 * @returns {unknown}
 */
function fillChildren(children, values) {
  const filled = children.map(child => typeof child === 'object' ? fillTag(child, values) : fillPiece(child, values));
  return filled.length > 1 ? filled : filled[0];
}

/**
 * @param {Piece} piece
 * @param {unknown[]} values
 */
const fillPiece = (piece, values) => typeof piece === 'number' ? values[piece] : piece;

/**
 * @param {Tag} tag
 * @param {unknown[]} values
 */
function fillTag(tag, values) {
  const type = typeof tag.name === 'string' ? tag.name : asComponent(values[tag.name]);
  const attributes = Object.assign({}, ...tag.attributes.map(attribute => fillAttribute(attribute, values)));
  if (tag.children.length > 0) attributes.children = fillChildren(tag.children, values);
  return new VirtualNode(type, attributes);
}

/** @param {unknown} value */
function asComponent(value) {
  if (typeof value !== 'function') throw new TypeError(`Invalid template: <\${…}> needs a function, but got ${typeof value}`);
  return /** @type {Component} */ (value);
}

/**
 * Returns an object with the props that the attribute sets.
 * @param {Attribute} attribute
 * @param {unknown[]} values
 */
function fillAttribute(attribute, values) {
  switch (attribute.kind) {
    case 'flag': return { [attribute.name]: true };
    case 'value': return { [attribute.name]: values[attribute.index] };
    case 'text': return { [attribute.name]: attribute.pieces.map(piece => fillPiece(piece, values)).join('') };
    case 'spread': return values[attribute.index];
  }
}
