// Reads a file of JSON as `pando import` does. JSON.parse would round numbers, reorder names, and
// drop the first of two equal names.
import { tokensOf } from './text.js';

/** @type {WeakMap<object, () => string[]>} */
const sources = new WeakMap(); // the tokens of each object and list

// parseFile returns a number as its text if JavaScript would spell it differently.
/** @param {ArrayBuffer} bytes */
export function parseFile(bytes) {
  let text;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    JSON.parse(text);
  } catch (error) {
    throw new Error(`This is not JSON in UTF-8 (${error.message}). pando import reads more formats.`, { cause: error });
  }
  const tokens = tokensOf(text) ?? [];
  if (!tokens.length) throw new Error('There should be names with values, or a list of keys with values.');
  let at = 0;
  /** @returns {any} */
  function next() {
    const from = at++;
    if (!'[{'.includes(tokens[from])) return scalarOf(tokens[from]);
    const value = tokens[from] === '[' ? [] : Object.create(null);
    while (!']}'.includes(tokens[at])) {
      const name = Array.isArray(value) ? value.length : next();
      if (name in value) throw new Error(`The name “${name}” is given twice.`);
      if (tokens[at] === ':') at++;
      value[name] = next();
      if (tokens[at] === ',') at++;
    }
    const to = ++at;
    sources.set(value, () => tokens.slice(from, to));
    return value;
  }
  return next();
}

/** @param {string} token */
function scalarOf(token) {
  const value = JSON.parse(token);
  if (/\p{Surrogate}/u.test(value)) throw new Error('A \\u escape is half of a surrogate pair, which UTF-8 cannot hold.');
  return typeof value === 'number' && String(value) !== token ? token : value;
}

// respelled gives a string the escapes that Go writes.
/** @param {string} token */
const respelled = (token) => (token[0] !== '"' ? token
  : JSON.stringify(JSON.parse(token)).replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029'));

// stored returns the text that is stored for a part of a file.
/** @param {any} value */
export const stored = (value, spell = respelled) => sources.get(value)?.().map(spell).join('') ?? String(value ?? '');
