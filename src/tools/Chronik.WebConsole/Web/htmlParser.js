// Reads the fixed text of a template into a tree. The values in ${…} never pass through here, so they cannot become markup.
//
// The syntax is strict HTML with a few additions:
//   <p class="a ${b}" title=${c} hidden>text ${d}</p>    an attribute is a quoted text, one value, or only a name
//   <input />                                            every tag is closed
//   <${Component} ...${props}>children<//>               a component, here with all properties of an object
// White space around a line break is dropped next to a tag or a value. Entities and comments do not exist.

/** @typedef {string | number} Piece Fixed text, or the index of a value. */
/**
 * @typedef {{ kind: 'flag', name: string }
 *   | { kind: 'value', name: string, index: number }
 *   | { kind: 'text', name: string, pieces: Piece[] }
 *   | { kind: 'spread', index: number }} Attribute
 */
/** @typedef {{ name: Piece, attributes: Attribute[], children: (Tag | Piece)[] }} Tag The name of a component is a value. */

// Stands for each ${…} while the template is read as one string.
const placeholder = '\0';

const patterns = {
  text: /[^<\0]+/y,
  value: /\0/y,
  tagStart: /<([a-zA-Z][a-zA-Z\d-]*|\0)/y,
  tagEnd: /\s*(\/?)>/y,
  closingTag: /<\/([a-zA-Z][a-zA-Z\d-]*|\/)>/y,
  spread: /\s+\.\.\.\0/y,
  attributeName: /\s+([a-zA-Z][\w-]*)/y,
  equals: /=/y,
  quoted: /"([^"]*)"/y,
};

/** A position in a template, which only moves forward. */
class Reader {
  #position = 0;
  #valuesRead = 0;
  #source;

  /** @param {readonly string[]} strings */
  constructor(strings) {
    this.#source = strings.join(placeholder);
  }

  get isAtEnd() {
    return this.#position === this.#source.length;
  }

  /**
   * Moves past the pattern if it comes next. Otherwise returns null.
   * @param {RegExp} pattern
   */
  take(pattern) {
    pattern.lastIndex = this.#position;
    const match = pattern.exec(this.#source);
    if (match) this.#position = pattern.lastIndex;
    return match;
  }

  /** Returns the index of the value whose placeholder was just taken. */
  nextValueIndex() {
    return this.#valuesRead++;
  }

  /** @param {string} cause */
  error(cause) {
    const before = this.#source.slice(0, this.#position).slice(-60);
    const after = this.#source.slice(this.#position).slice(0, 30);
    const excerpt = `${before}[here]${after}`.replaceAll(placeholder, '${…}').replace(/\s+/g, ' ');
    return new SyntaxError(`Invalid template: ${cause}: ${excerpt}`);
  }
}

/**
 * Returns what the template has at its top level. Throws a SyntaxError with the cause and the place if it is not understood.
 * @param {readonly string[]} strings
 */
export function parseTemplate(strings) {
  const reader = new Reader(strings);
  return readChildren(reader, null);
}

/**
 * Reads up to and including the closing tag.
 * @param {Reader} reader
 * @param {string | null} closingName The name in the closing tag; null at the top level.
 * @returns {(Tag | Piece)[]}
 */
function readChildren(reader, closingName) {
  const children = [];
  while (!reader.isAtEnd) {
    const foundName = reader.take(patterns.closingTag)?.[1];
    if (foundName === closingName) return children;
    if (foundName && !closingName) throw reader.error(`</${foundName}> has no opening tag`);
    if (foundName) throw reader.error(`expected </${closingName}>, found </${foundName}>`);
    const child = readChild(reader);
    if (child !== '') children.push(child);
  }
  if (closingName) throw reader.error(`</${closingName}> is missing`);
  return children;
}

/** @param {Reader} reader */
function readChild(reader) {
  if (reader.take(patterns.value)) return reader.nextValueIndex();
  const text = reader.take(patterns.text);
  if (text) return withoutIndentation(text[0]);
  const tagStart = reader.take(patterns.tagStart);
  if (tagStart) return readTag(reader, tagStart[1]);
  throw reader.error('expected a tag name after <');
}

/** @param {string} text */
const withoutIndentation = text => text.replace(/^\s*\n\s*/, '').replace(/\s*\n\s*$/, '');

/**
 * @param {Reader} reader
 * @param {string} writtenName
 * @returns {Tag}
 */
function readTag(reader, writtenName) {
  const isComponent = writtenName === placeholder;
  const name = isComponent ? reader.nextValueIndex() : writtenName;
  const closingName = isComponent ? '/' : writtenName;
  const attributes = [];
  for (;;) {
    const tagEnd = reader.take(patterns.tagEnd);
    if (tagEnd?.[1] === '/') return { name, attributes, children: [] };
    if (tagEnd) return { name, attributes, children: readChildren(reader, closingName) };
    attributes.push(readAttribute(reader));
  }
}

/**
 * @param {Reader} reader
 * @returns {Attribute}
 */
function readAttribute(reader) {
  if (reader.take(patterns.spread)) return { kind: 'spread', index: reader.nextValueIndex() };
  const name = reader.take(patterns.attributeName)?.[1];
  if (!name) throw reader.error('expected an attribute or the end of the tag');
  if (!reader.take(patterns.equals)) return { kind: 'flag', name };
  if (reader.take(patterns.value)) return { kind: 'value', name, index: reader.nextValueIndex() };
  const quoted = reader.take(patterns.quoted);
  if (!quoted) throw reader.error(`the attribute ${name} needs a text in double quotes, or one value`);
  const pieces = quoted[1].split(/(\0)/).map(piece => piece === placeholder ? reader.nextValueIndex() : piece);
  return { kind: 'text', name, pieces };
}
