// The recent warnings of all members, in the order of time.
import { html, useState } from 'preact';
import { visible } from '../escapes.js';
import { useHolder } from '../header.js';
import { useTop } from './top.js';

const pause = 10000; // ms
const maxShown = 20;
const periods = [['1h', 'last hour'], ['24h', 'last 24 hours'], ['168h', 'last 7 days']];
const onlyRoot = 'Only root may see the warnings. Sign in as root.';

// Recent does not ask for a visitor who would be refused, because each refusal is recorded.
/** @param {{api: Api, user: string, passwords?: boolean}} props */
export function Recent({ api, user, passwords }) {
  const [period, setPeriod] = useState(periods[0][0]);
  const holder = useHolder();
  const mayAsk = !passwords || !!user || !!holder;
  /** @param {Targeted<HTMLSelectElement>} event */
  const choose = (event) => setPeriod(event.target.value);
  return html`
    <div class="recent" role="group" aria-label="Recent warnings">
      <div class="title"><h2>Recent warnings</h2>
        ${mayAsk && html`<select aria-label="Period" value=${period} onChange=${choose}>
          ${periods.map(([value, name]) => html`<option value=${value}>${name}</option>`)}</select>`}</div>
      ${mayAsk ? html`<${Timeline} key=${user} api=${api} user=${user} period=${period} />` : remark(onlyRoot)}
    </div>`;
}

/** @param {string} text */
const remark = (text) => html`<p class="dim">${visible(text)}</p>`;

/** @param {{api: Api, user: string, period: string}} props */
function Timeline({ api, user, period }) {
  const top = useTop(api, user, pause, '?recent=' + period);
  const [whole, setWhole] = useState(false);
  if (!top) return remark('Loading…');
  if (top.error?.denied) return remark(onlyRoot);
  if (top.error) return remark(`The warnings cannot be read: ${top.error.message}`);
  if (!top.recent) return remark('This member is too old to list warnings.');
  const shown = whole ? top.recent : mostTelling(top.recent);
  const omitted = top.recent.length - shown.length;
  return html`
    ${remark(top.recent.every((w) => w.routine) ? 'No warnings were reported.' : 'These may be over.')}
    <ol>${shown.map((warning) => html`<${Line} ...${warning} />`)}</ol>
    ${omitted > 0 && html`<button onClick=${() => setWhole(true)}>
      ${shown.length ? `Show ${omitted} more` : 'Show starts and elections'}</button>`}
    ${top.gaps?.map(({ message }) => remark(`Incomplete: ${message}.`))}`;
}

// weight prefers warnings about members, so that clients cannot push a crash out of sight.
/** @param {Warning} warning */
function weight({ routine, clients, level }) {
  if (routine) return 0;
  return clients || level === 'info' ? 1 : 2;
}

// mostTelling chooses the entries that `pando status` shows too.
/** @param {Warning[]} all */
function mostTelling(all) {
  if (all.every((w) => w.routine)) return [];
  const ranked = [...all].sort((a, b) => weight(a) - weight(b) || Date.parse(a.last) - Date.parse(b.last));
  const chosen = ranked.slice(-maxShown);
  return all.filter((w) => chosen.includes(w));
}

/** @param {string} text */
function timeOf(text) {
  const time = new Date(text);
  return time.toDateString() === new Date().toDateString() ? time.toLocaleTimeString() : time.toLocaleString();
}

/** @param {Warning} props */
function Line({ member, level, message, details = '', first, last, count }) {
  const [from, to] = [first, last].map(timeOf);
  return html`<li>
    <time class="dim" datetime=${first}>${from === to ? from : `${from} – ${to}`}</time>
    <strong><bdi>${visible(member)}</bdi></strong>
    <span><bdi class=${level === 'error' ? 'bad' : ''}>${visible(message)}</bdi>
      ${count > 1 && ` (${count} times)`} <small><bdi>${visible(details)}</bdi></small></span></li>`;
}
