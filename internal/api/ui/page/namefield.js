// A field in which the user edits a proposed name. A field drops line breaks, and cannot hold bytes that
// are not text. So the field of an unusual name has escapes, and in any other field each character is itself.
import { html } from 'preact';
import { readable, toText, unescaped } from './escapes.js';

// nameField returns the text to propose, a line of help, and the function that reads what was entered.
/** @param {Names} names @param {string} name */
export function nameField(names, name) {
  const bytes = names.asBytes(name);
  if (readable(bytes) === toText(bytes)) return { proposed: readable(bytes), help: null, keyOf: names.fromText };
  return {
    proposed: readable(bytes.replaceAll('\\', '\\\\')),
    help: html`<p class="dim">This name has escapes, such as \\n for a line break and \\x20 for a space.${' '}
      Type a backslash twice.</p>`,
    /** @type {Rename} */
    keyOf: (text) => names.fromBytes(unescaped(text)),
  };
}
