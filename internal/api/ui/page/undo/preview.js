// What an undo would change, and what it has changed, in words.
import { html, useState } from 'preact';
import { readable, visible } from '../escapes.js';
import { hiddenNote, keyCount, size } from '../text.js';
import { difference, drawn, shorten } from './difference.js';

const maxValue = 80; // characters of a value that comes or goes
const maxEffort = 2e7; // comparisons of words, for all steps together
const maxNamed = 5; // keys that a sentence names

/** @param {number} n */
export const changeCount = (n) => (n === 1 ? '1 change' : `${n} changes`);

/** @param {Decoded} node */
const excerpt = ({ text, bytes }) => (text === null ? `(${size(bytes.length)})` : `“${visible(shorten(text, maxValue, 0))}”`);

// isolated keeps text that runs from right to left from changing places with its neighbours.
/** @type {Rename} */
const isolated = (text) => (/[^ -~“”…]/.test(text) ? `\u2068${text}\u2069` : text);

/** @param {Step} step */
const signOf = ({ then, now }) => (!then ? '-' : now ? '~' : '+');

/** @param {Api} api @param {Step} step @param {number} effort */
function lineOf(api, step, effort) {
  const nodes = [step.now, step.then].flatMap((node) => (node ? api.decode(node) : []));
  const start = `${signOf(step)} ${isolated(readable(step.key))}`;
  if (nodes[0].dir) return start + '/';
  const [now, then = null] = nodes.map((node) => node.text);
  if (now === null || then === null) return `${start}  ${nodes.map((node) => isolated(excerpt(node))).join(' → ')}`;
  const pieces = difference(now, then, effort);
  /** @param {string} other */
  const side = (other) => html`<bdi>“${drawn(pieces.filter(({ sign }) => sign !== other))}”</bdi>`;
  return html`${start}  <span><span>${side('+')} →</span> <span>${side('-')}</span></span>`;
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

/** @param {{api: Api, steps: Step[]}} props */
function Steps({ api, steps }) {
  const effort = Math.min(4e6, maxEffort / steps.length);
  return html`
    <div class="steps value" tabindex="0" role="group" aria-label="Changes">
      ${steps.map((step) => html`<div>${lineOf(api, step, effort)}</div>`)}
    </div>`;
}

/** @param {{api: Api, steps: Step[], kept: number, sharedSince: number, lacksHidden?: boolean}} props */
export function Preview({ api, steps, kept, sharedSince, lacksHidden }) {
  // The page renders many times during an undo. Preact skips an unchanged component, but not unchanged elements.
  const [[summary, list]] = useState(() => [summaryOf(steps), html`<${Steps} api=${api} steps=${steps} />`]);
  return html`
    <p role="status">${summary}
      ${leftAlone(kept)}
      ${sharedSince > 0 && ` Not removed: ${keyCount(sharedSince)} that a later share may have copied from the other API.`}</p>
    ${lacksHidden && html`<p class="dim">${hiddenNote}</p>`}
    ${steps.length > 0 && list}`;
}

// leftAlone counts the keys that an undo does not touch, because they expire.
/** @param {number} kept */
const leftAlone = (kept) => (kept ? ` ${keyCount(kept)} with a TTL or a lease ${kept === 1 ? 'is' : 'are'} left alone.` : '');

// namesOf names the first of some keys.
/** @param {Fate[]} fates */
function namesOf(fates) {
  const named = fates.slice(0, maxNamed).map(({ step }) => isolated(readable(step.key))).join(', ');
  return fates.length > maxNamed ? `${named} and ${fates.length - maxNamed} more` : named;
}

// outcomeOf says how far an undo has come, and which keys are not as they were.
/** @param {{steps: Step[], kept: number}} plan @param {Fate[]} fates @param {boolean} unknown */
export function outcomeOf({ steps: { length: planned }, kept }, fates, unknown) {
  const [done, stale, refused, spared] = ['done', 'stale', 'refused', 'kept'].map((wanted) => fates.filter(({ fate }) => fate === wanted));
  const count = done.length === planned ? changeCount(planned) : `${done.length} of ${changeCount(planned)}`;
  let text = `${count} ${planned === 1 ? 'was' : 'were'} made${unknown ? ', and perhaps more' : ''}.`;
  if (stale.length) text += ` Changed since the preview, and so left alone: ${namesOf(stale)}.`;
  if (refused.length) text += ` Refused: ${namesOf(refused)} (${visible(refused[0].refusal?.message ?? '')}).`;
  if (spared.length) text += ` Left alone, because a key that may replace them could not be written: ${namesOf(spared)}.`;
  return text + leftAlone(kept);
}
