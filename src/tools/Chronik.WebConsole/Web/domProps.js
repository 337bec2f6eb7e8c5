// Writes the props of a virtual node to its DOM element: attributes, listeners, styles, refs and the values of form fields.
import { logErrors } from './scheduler.js';

/** @import { Props } from './html.js' */
/** @typedef {HTMLElement | SVGElement} DomElement */

// For these attributes "false" is a value, and means something else than a missing attribute.
const spellsOutBooleans = /^(aria-.*|data-.*|spellcheck|draggable|contenteditable)$/;

const fieldNames = ['input', 'select', 'textarea'];

/**
 * Writes only what has changed.
 * @param {DomElement} element
 * @param {Props} oldProps
 * @param {Props} newProps
 */
export function updateProps(element, oldProps, newProps) {
  for (const name of Object.keys({ ...oldProps, ...newProps })) {
    if (oldProps[name] !== newProps[name]) logErrors(() => updateProp(element, name, oldProps[name], newProps[name]));
  }
}

/**
 * Makes a controlled field show its value and checked props. The user changes a field too, so this compares with the DOM and not
 * with the old props. A <select> must have its options by now.
 * @param {Element} element
 * @param {Props} props
 */
export function updateField(element, { value, checked }) {
  if (!fieldNames.includes(element.localName)) return;
  const field = /** @type {HTMLInputElement} */ (element);
  if (isGiven(checked)) field.checked = Boolean(checked);
  if (!isGiven(value)) return;
  // Writing the same text again can move the caret, and ends the input of a composed character.
  if (field.value !== String(value)) field.value = String(value);
}

/**
 * @param {DomElement} element
 * @param {unknown} ref
 */
export function releaseRef(element, ref) {
  const holder = /** @type {{ current: unknown } | undefined} */ (ref);
  // The ref may have gone to another element already.
  if (holder?.current === element) holder.current = null;
}

/** @param {unknown} value */
const isGiven = value => value !== null && value !== undefined;

/**
 * @param {DomElement} element
 * @param {string} name
 * @param {unknown} oldValue
 * @param {unknown} value
 */
function updateProp(element, name, oldValue, value) {
  if (name === 'children') return;
  if (isControlled(element, name)) return;
  if (name === 'ref') updateRef(element, oldValue, value);
  else if (name === 'style') updateStyle(element, oldValue, value);
  else if (name === 'defaultValue') Object.assign(element, { defaultValue: value ?? '' });
  else if (name === 'defaultChecked') element.toggleAttribute('checked', Boolean(value));
  else if (/^on/i.test(name)) updateListener(element, name, oldValue, value);
  else updateAttribute(element, name, value);
}

/**
 * @param {DomElement} element
 * @param {string} name
 */
const isControlled = (element, name) => (name === 'value' || name === 'checked') && fieldNames.includes(element.localName);

/**
 * @param {DomElement} element
 * @param {unknown} oldRef
 * @param {unknown} ref
 */
function updateRef(element, oldRef, ref) {
  releaseRef(element, oldRef);
  if (!ref) return;
  if (typeof ref !== 'object') throw new TypeError('ref must be an object from useRef');
  Object.assign(ref, { current: element });
}

/**
 * The page's Content-Security-Policy blocks the style attribute, but allows the properties of element.style.
 * @param {DomElement} element
 * @param {unknown} oldStyle
 * @param {unknown} style
 */
function updateStyle(element, oldStyle, style) {
  if (typeof style === 'string') throw new TypeError('style must be an object, because the Content-Security-Policy blocks the attribute');
  const before = Object(oldStyle);
  const now = Object(style);
  for (const name of Object.keys({ ...before, ...now })) {
    if (before[name] !== now[name]) Object.assign(element.style, { [name]: now[name] ?? '' });
  }
}

/**
 * onKeyDown listens to the DOM's event keydown, and so on. So onChange fires when an edit is finished, and onInput for each key.
 * @param {DomElement} element
 * @param {string} name
 * @param {unknown} oldListener
 * @param {unknown} listener
 */
function updateListener(element, name, oldListener, listener) {
  const eventName = name.slice('on'.length).toLowerCase();
  if (typeof oldListener === 'function') element.removeEventListener(eventName, /** @type {EventListener} */ (oldListener));
  if (!listener) return;
  if (typeof listener !== 'function') throw new TypeError(`${name} must be a function`);
  element.addEventListener(eventName, /** @type {EventListener} */ (listener));
}

/**
 * @param {DomElement} element
 * @param {string} name
 * @param {unknown} value
 */
function updateAttribute(element, name, value) {
  if (!isGiven(value)) element.removeAttribute(name);
  else if (spellsOutBooleans.test(name)) element.setAttribute(name, String(value));
  else if (typeof value === 'boolean') setFlag(element, name, value);
  else if (isBooleanAttribute(element, name)) setFlag(element, name, Boolean(value));
  else element.setAttribute(name, String(value));
}

/**
 * Unlike toggleAttribute, this also clears an earlier text, such as the file name in download.
 * @param {DomElement} element
 * @param {string} name
 * @param {boolean} isOn
 */
function setFlag(element, name, isOn) {
  if (isOn) element.setAttribute(name, '');
  else element.removeAttribute(name);
}

/**
 * True for attributes such as disabled, which any value would switch on, also 0 or an empty text.
 * @param {DomElement} element
 * @param {string} name
 */
const isBooleanAttribute = (element, name) => typeof Reflect.get(element, name) === 'boolean';
