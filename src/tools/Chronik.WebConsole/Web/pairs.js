// Reads a field that has NAME=VALUE on each line.

/**
 * Throws an error for the user if a line is not understood, or repeats a name.
 * @param {string} text
 * @param {string} form How a line must look, for the message.
 * @returns {[string, string][]}
 */
export function readPairs(text, form) {
  /** @type {Map<string, string>} */
  const pairs = new Map();
  for (const line of text.split(/[\r\n]/).map(one => one.trim()).filter(Boolean)) {
    const [, name, value] = /^([^=]+?)\s*=\s*(.*)$/.exec(line) ?? [];
    if (!name) throw new Error(`Write ${form} on each line: ${line}`);
    if (pairs.has(name)) throw new Error(`${name} is given twice.`);
    pairs.set(name, value);
  }
  return [...pairs];
}
