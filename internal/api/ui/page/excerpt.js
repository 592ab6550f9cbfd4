// A short part of a value, for lists.
import { html } from 'preact';
import { control, excerptLength } from './api.js';
import { visible } from './escapes.js';
import { size as sizeOf } from './text.js';

// briefOf drops all of a value but its start, or the place of a text in lower case. The v2 API does
// the same for the parameter excerpt.
/** @type {(node: Decoded, wanted?: string) => Brief} */
export function briefOf({ key, dir, modifiedIndex, ttl, lease, bytes, text }, wanted) {
  const brief = { key, dir, modifiedIndex, ttl, lease, size: bytes.length };
  if (text === null) return brief;
  const found = wanted && text.length > excerptLength ? text.toLowerCase().indexOf(wanted) : 0;
  const from = Math.max(0, found - excerptLength / 4);
  const excerpt = [...text.slice(from, from + excerptLength)].join(''); // a slice would keep all in memory
  return { ...brief, excerpt, offset: byteCount(text.slice(0, from)) };
}

/** @param {string} text */
const byteCount = (text) => new TextEncoder().encode(text).length;

// marked highlights the first match of what was searched for.
/** @param {string} text @param {string} [wanted] */
export function marked(text, wanted = '') {
  const from = wanted ? text.toLowerCase().indexOf(wanted.toLowerCase()) : -1;
  const to = from + wanted.length;
  return from < 0 ? text : html`${text.slice(0, from)}<mark>${text.slice(from, to)}</mark>${text.slice(to)}`;
}

/** @param {{node: Brief, wanted?: string}} props */
export function Excerpt({ node: { size, excerpt, offset = 0 }, wanted }) {
  if (size === undefined) return html`<i class="dim">open it to see the value</i>`;
  if (!size) return html`<i class="dim">empty</i>`;
  if (excerpt === undefined || control.test(excerpt)) return html`<i class="dim">not text, ${sizeOf(size)}</i>`;
  const text = (offset ? '…' : '') + visible(excerpt.replace(/\s*\n\s*/g, ' ↵ '));
  const cut = offset + byteCount(excerpt) < size;
  return html`<bdi class="value excerpt" title=${sizeOf(size)}>${marked(text, wanted)}${cut && '…'}</bdi>`;
}
