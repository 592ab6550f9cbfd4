// The recent warnings of all members, in the order of time.
import { html, useState } from 'preact';
import { visible } from '../escapes.js';
import { timeOf } from './common.js';
import { useTop } from './top.js';

const pause = 10000; // ms
const periods = [['1h', 'last hour'], ['24h', 'last 24 hours'], ['168h', 'last 7 days']];
const onlyRoot = 'Only root may see the warnings. Sign in as root.';

// Recent does not ask for a visitor who would be refused, because each refusal is recorded.
/** @param {{api: Api, passwords?: boolean, holder?: string}} props */
export function Recent({ api, passwords, holder }) {
  const [period, setPeriod] = useState(periods[0][0]);
  const mayAsk = !passwords || !!api.session.user || !!holder;
  /** @param {Targeted<HTMLSelectElement>} event */
  const choose = (event) => setPeriod(event.target.value);
  return html`
    <div class="recent" role="group" aria-label="Recent warnings">
      <div class="title"><h2>Recent warnings and events</h2>
        ${mayAsk && html`<select aria-label="Period" value=${period} onChange=${choose}>
          ${periods.map(([value, name]) => html`<option value=${value}>${name}</option>`)}</select>`}</div>
      ${mayAsk ? html`<${Timeline} key=${period} api=${api} period=${period} />` : remark(onlyRoot)}
    </div>`;
}

/** @param {string} text */
const remark = (text) => html`<p class="dim">${visible(text)}</p>`;

/** @param {{api: Api, period: string}} props */
function Timeline({ api, period }) {
  const top = useTop(api, pause, '?recent=' + period);
  const [whole, setWhole] = useState(false);
  if (!top) return remark('Loading…');
  if (top.error?.denied) return remark(onlyRoot);
  if (top.error) return remark(`The warnings cannot be read: ${top.error.message}`);
  // The member chooses the lines as `pando status` does. Before its first leader, it sends only the entries.
  const lines = top.lines ?? top.recent ?? [];
  const shown = whole ? lines : top.brief ?? lines;
  return html`
    ${remark(lines.every((w) => w.routine) ? 'No warnings were reported.' : 'These may be over.')}
    <ol>${shown.map((warning) => html`<${Line} ...${warning} />`)}</ol>
    ${shown.length < lines.length && html`<button onClick=${() => setWhole(true)}>
      ${shown.length ? `Show all ${lines.length} lines` : 'Show starts and elections'}</button>`}
    ${top.gaps?.map(({ message }) => remark(`Incomplete: ${message}.`))}`;
}

// A member logs only some of the lines that clients cause, so their count is a lower bound.
/** @param {Warning} props */
function Line({ member, level, message, details = '', first, last, count, clients }) {
  const [from, to] = [first, last].map(timeOf);
  return html`<li>
    <time class="dim" datetime=${first}>${from === to ? from : `${from} – ${to}`}</time>
    <strong><bdi>${visible(member)}</bdi></strong>
    <span>${level !== 'info' && html`<strong class="bad">${level === 'error' ? 'Error' : 'Warning'}: </strong>`}
      <bdi>${visible(message)}</bdi>
      ${count > 1 && ` (${clients ? 'at least ' : ''}${count} times)`} <small><bdi>${visible(details)}</bdi></small></span></li>`;
}
