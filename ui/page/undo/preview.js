// What an undo would change, and what it has changed, in words.
import { html, useState } from 'preact';
import { readable, visible } from '../escapes.js';
import { keyCount, size } from '../text.js';

const maxValue = 40; // characters of a value in the list
const maxNamed = 5; // keys that a sentence names

/** @param {number} n */
export const changeCount = (n) => (n === 1 ? '1 change' : `${n} changes`);

/** @param {Api} api @param {KeyNode} node */
function excerpt(api, node) {
  const { text, bytes } = api.decode(node);
  if (text === null) return `(${size(bytes.length)})`;
  return `“${visible(text.slice(0, maxValue))}${text.length > maxValue ? '…' : ''}”`;
}

// isolated keeps text that runs from right to left from changing places with its neighbours.
/** @type {Rename} */
const isolated = (text) => (/[^ -~“”…]/.test(text) ? `\u2068${text}\u2069` : text);

/** @param {Step} step */
const signOf = ({ then, now }) => (!then ? '-' : now ? '~' : '+');

/** @param {Api} api @param {Step} step */
function lineOf(api, step) {
  const nodes = [step.now, step.then].flatMap((node) => node ?? []);
  const start = `${signOf(step)} ${isolated(readable(step.key))}`;
  return nodes[0].dir ? start + '/' : `${start}  ${nodes.map((node) => isolated(excerpt(api, node))).join(' → ')}`;
}

// summaryOf counts the steps of each kind, and explains their signs.
/** @param {Step[]} steps */
function summaryOf(steps) {
  const kinds = Object.entries({ '-': 'to remove', '~': 'to change back', '+': 'to bring back' });
  const parts = kinds.flatMap(([sign, words]) => {
    const count = steps.filter((step) => signOf(step) === sign).length;
    return count ? [`${count} ${words} (${sign})`] : [];
  });
  return parts.length ? parts.join(', ') + '.' : 'Nothing would change.';
}

/** @param {{api: Api, steps: Step[], kept: number, sharedSince: number}} props */
export function Preview({ api, steps, kept, sharedSince }) {
  const [[summary, list]] = useState(() => [summaryOf(steps), steps.map((step) => lineOf(api, step)).join('\n')]);
  return html`
    <p role="status">${summary}
      ${kept > 0 && ` ${keyCount(kept)} with a TTL or a lease ${kept === 1 ? 'is' : 'are'} left alone.`}
      ${sharedSince > 0 && ` Not removed: ${keyCount(sharedSince)} that a later share may have copied from the other API.`}</p>
    ${list && html`<pre tabindex="0" role="group" aria-label="Changes">${list}</pre>`}`;
}

// outcomeOf says how far an undo has come. stale are the keys that had changed since its preview.
/** @param {number} made @param {number} planned @param {string[]} stale */
export function outcomeOf(made, planned, stale) {
  const count = made === planned ? changeCount(made) : `${made} of ${changeCount(planned)}`;
  const sentence = `${count} ${planned === 1 ? 'was' : 'were'} made.`;
  if (!stale.length) return sentence;
  const named = stale.slice(0, maxNamed).map((key) => isolated(readable(key))).join(', ');
  const more = stale.length > maxNamed ? ` and ${stale.length - maxNamed} more` : '';
  return `${sentence} Changed since the preview, and so left alone: ${named}${more}.`;
}
