// A figure over the last minutes, with both axes.
import { html } from 'preact';
import { brief, size } from './text.js';

/** @typedef {{least: number, next(top: number): number, text(value: number): string}} Scale */

// nextRound counts 1, 2, 5, 10, 20 and so on.
/** @param {number} n */
const nextRound = (n) => n * (n.toExponential(0).startsWith('2') ? 2.5 : 2);

// An axis reaches at least up to least, so that an idle server draws a flat line.
/** @type {Record<string, Scale>} */
export const scales = {
  rate: { least: 10, next: nextRound, text: (n) => n.toFixed(n < 10 ? 1 : 0) },
  time: { least: 0.002, next: nextRound, text: (seconds) => (seconds ? brief(seconds) : '–') },
  bytes: { least: 64 << 20, next: (n) => 2 * n, text: size },
};

const minute = 60000;

// Plot draws values that belong to the last looks, one each.
/** @param {{name: string, looks: Sample[], values: number[], scale: Scale}} props */
export function Plot({ name, looks, values, scale }) {
  const highest = Math.max(0, ...values);
  let top = scale.least;
  while (top < highest) top = scale.next(top);
  const end = looks[looks.length - 1].at;
  const minutes = Math.max(1, Math.ceil((end - looks[0].at) / minute));
  const times = looks.slice(-values.length).map(({ at }) => at);
  const points = values.map((value, i) => (
    [100 - (100 * (end - times[i])) / (minutes * minute), 100 - (100 * value) / top]));
  if (points.length === 1) points.unshift([98, points[0][1]]); // one point makes no line
  const line = points.join(' ');
  const last = values.length ? scale.text(values[values.length - 1]) : '…';
  return html`
    <figure>
      <figcaption>${name} <strong>${last}</strong></figcaption>
      <div class="axis y"><span>${scale.text(top).replace('.0', '')}</span><span>0</span></div>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img"
        aria-label=${`${name}: now ${last}, highest ${scale.text(highest)}`}>
        <path d="M0 0H100M0 50H100M0 100H100" />
        ${line && html`<polygon points=${`${points[0][0]},100 ${line} 100,100`} />`}
        <polyline points=${line} />
      </svg>
      <div class="axis x"><span>${minutes} min ago</span><span>now</span></div>
    </figure>`;
}
