// The lines of a history as a table.
import { html, useRef } from 'preact';
import { readable, toBytes, visible } from '../escapes.js';
import { keyCount } from '../text.js';
import { changedBy, nameOf, titleOf } from '../undo/scopes.js';
import { Address, User } from './common.js';

/** @type {Record<string, string>} */
const words = {
  set: 'set', put: 'set', create: 'created', update: 'changed', compareAndSwap: 'changed',
  delete: 'removed', compareAndDelete: 'removed', expire: 'expired', refresh: 'TTL renewed',
  revoke: 'lease revoked', 'lease-end': 'lease ended',
};

// ofTimedKeys are the actions that only happen to keys that an undo leaves alone.
const ofTimedKeys = ['expire', 'refresh', 'revoke', 'lease-end'];

/** @param {Line} line */
function changeOf({ action, request = '', recursive, rangeEnd, count = 0 }) {
  if (action === 'refused') return `${request} refused`;
  const word = words[action] ?? action;
  if (rangeEnd) return `${word} ${keyCount(count)}`;
  return recursive ? `directory ${word}` : word;
}

// rangeOf names what is no key and no prefix.
/** @param {Line} line */
function rangeOf({ key, key64, rangeEnd, rangeEnd64, truncated }) {
  const start = readable(toBytes(key, key64)) + (truncated ? '…' : '');
  if (!rangeEnd) return start;
  return `from ${start} up to ${rangeEnd === '\0' ? 'the end' : readable(toBytes(rangeEnd, rangeEnd64))}`;
}

/** @param {string} time */
function timeOf(time) {
  const date = new Date(time);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

/** @typedef {{api: Api, lines: Line[], undo: false | ((line: Line) => void)}} Props */

// Lines draws its table once for each list, although the page is drawn again with every change of a key.
/** @param {Props} props */
export function Lines(props) {
  const drawn = useRef(/** @type {{lines?: Line[], table?: object}} */ ({}));
  if (drawn.current.lines !== props.lines) drawn.current = { lines: props.lines, table: tableOf(props) };
  return drawn.current.table;
}

/** @param {Props} props */
const tableOf = ({ api, lines, undo }) => html`
  <table class="stacks changes" aria-label="Who changed it">
    <thead><tr><th>when</th><th>change</th><th>key</th><th>who</th><th>through</th>${undo && html`<td></td>`}</tr></thead>
    <tbody>${lines.map((line) => html`
      <${Row} key=${`${line.index} ${line.time} ${line.key}`} api=${api} line=${line} undo=${undo} />`)}</tbody>
  </table>`;

/** @param {{api: Api, line: Line, undo: false | ((line: Line) => void)}} props */
function Row({ api, line, undo }) {
  const scope = changedBy(line);
  const name = scope && nameOf(api, scope);
  const title = scope ? titleOf(scope) : rangeOf(line);
  const change = visible(changeOf(line));
  const undoable = line.index > 0 && !ofTimedKeys.includes(line.action);
  return html`<tr>
    <td class="time"><time datetime=${line.time} title=${line.time}>${timeOf(line.time)}</time>
      ${line.index > 0 && html`${' '}<small>${api.word} ${line.index}</small>`}</td>
    <td data-label="change" class=${/removed|refused/.test(change) ? 'bad' : ''}>${change}</td>
    <td data-label="key">${name ? html`<a href=${api.names.link(name)}><bdi>${title}</bdi></a>` : html`<bdi>${title}</bdi>`}</td>
    <td data-label="who"><${Who} ...${line} /></td>
    <td data-label="through">${line.api} API <small><bdi>${line.member && 'on ' + visible(line.member)}</bdi></small></td>
    ${undo && html`<td>${undoable && html`
      <button aria-label=${`Undo ${api.word} ${line.index}: ${change} ${title}`} onClick=${() => undo(line)}>Undo</button>`}</td>`}</tr>`;
}

/** @param {Line} line */
function Who({ user, address, forwardedFor, unknownClient }) {
  if (unknownClient) return html`<i class="dim">unknown</i>`;
  if (!address && !user) return html`<i class="dim">the cluster itself</i>`;
  return html`<${User} name=${user} /> <small><${Address} address=${address} forwardedFor=${forwardedFor} /></small>`;
}
