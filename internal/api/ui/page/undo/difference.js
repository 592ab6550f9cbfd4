// The parts in which two values differ, each with a little of the text around it.
import { html } from 'preact';
import { diffLists } from '../diff.js';
import { visible } from '../escapes.js';
import { compact } from '../text.js';

const context = 28; // characters on each side of a change
const maxChanged = 80; // characters at each end of a long change
const maxPieces = 24;

/** @typedef {{sign: string, text: string}} Piece sign is ' ', '-' or '+' */

/** @param {string} text */
const wordsOf = (text) => text.match(/[\p{L}\p{N}_.]{1,32}|./gsu) ?? [];

// shorten keeps up to so many characters at the start and at the end. It prefers to cut between words.
/** @param {string} text @param {number} head @param {number} tail */
export function shorten(text, head, tail) {
  if (text.length <= head + tail + 10) return text;
  const start = text.slice(0, head).replace(/[\s,][^\s,]{0,12}$/, '');
  const end = text.slice(text.length - tail).replace(/^[^\s,]{0,12}[\s,]/, '');
  return `${start}…${end}`.replace(/\p{Cs}/gu, ''); // halves of characters
}

// comparable leaves out the indentation of JSON, unless nothing else differs.
/** @param {string[]} texts */
function comparable(...texts) {
  const [a, b] = texts.some((text) => text.includes('\n')) ? texts.map(compact) : [];
  return a && b && a !== b ? [a, b] : texts;
}

// difference compares by words. effort is that of diffLists.
/** @type {(before: string, after: string, effort?: number) => Piece[]} */
export function difference(before, after, effort) {
  const [x, y] = comparable(before, after).map(wordsOf);
  /** @type {Piece[]} */
  const pieces = [];
  for (const { sign, line } of diffLists(x, y, effort)) {
    const last = pieces.at(-1);
    if (last?.sign === sign) last.text += line;
    else pieces.push({ sign, text: line });
  }
  const shown = pieces.slice(0, maxPieces).map(({ sign, text }, i) => ({
    sign,
    text: sign !== ' ' || pieces.length === 1 ? shorten(text, maxChanged, maxChanged)
      : shorten(text, i > 0 ? context : 0, i < pieces.length - 1 ? context : 0),
  }));
  return pieces.length > maxPieces ? [...shown, { sign: ' ', text: '… (more differs)' }] : shown;
}

/** @param {Piece[]} pieces */
export const drawn = (pieces) => pieces.map(({ sign, text }) => {
  const line = visible(text.replaceAll('\n', ' ↵ '));
  return sign === ' ' ? line : html`<${sign === '-' ? 'del' : 'ins'}>${line}<//>`;
});
