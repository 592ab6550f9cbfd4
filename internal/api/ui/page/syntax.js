// The colours of JSON, YAML and TOML, and what is wrong with a text in one of them. It is loaded with the first such value.

// language goes by the name of the key, else by how the text begins.
/** @param {string} name @param {string} text */
export function language(name, text) {
  const ending = /\.(json|ya?ml|toml)$/i.exec(name)?.[1].toLowerCase();
  if (ending) return ending === 'yml' ? 'yaml' : ending;
  if (/^\s*(#.*\n\s*)*\[[\w."-]+\]\s*$/m.test(text) && /^[\w."-]+\s*=/m.test(text)) return 'toml';
  if (/^\s*[[{]/.test(text)) return 'json';
  return /^---\s/.test(text) ? 'yaml' : '';
}

// A comment, a string that may be a name, a name at the beginning of a line, or a number and the like.
const parts = /((?:^|(?<=\s))#[^\n]*)|("(?:[^"\\\n]|\\.)*"|'[^'\n]*')(?=(\s*[:=])?)|((?<=^[ \t-]*)[\w./-]+(?=\s*[:=]))|(-?\b\d[\w.+-]*|\b(?:true|false|null)\b)/gm;

// colour cuts a text into pieces, [kind, text]; kind is a class of the style sheet, or "".
/** @param {string} text */
export function colour(text) {
  const pieces = [];
  let at = 0;
  for (const m of text.matchAll(parts)) {
    if (m.index > at) pieces.push(['', text.slice(at, m.index)]);
    const kind = m[1] ? 'comment' : m[2] ? (m[3] ? 'word' : 'string') : m[4] ? 'word' : 'number';
    pieces.push([kind, m[0]]);
    at = m.index + m[0].length;
  }
  pieces.push(['', text.slice(at)]);
  return pieces;
}

/** @type {Record<string, () => Promise<(text: string) => unknown>>} */
const parsers = {
  json: async () => JSON.parse,
  yaml: async () => (await import('./vendor/js-yaml.js')).loadAll,
  toml: async () => (await import('./vendor/smol-toml/index.js')).parse,
};

// check returns what is wrong with a text, "" if nothing is.
/** @param {string} kind @param {string} text */
export async function check(kind, text) {
  const parse = await parsers[kind]();
  try {
    parse(text);
    return '';
  } catch (error) {
    return error.message.split('\n')[0];
  }
}
