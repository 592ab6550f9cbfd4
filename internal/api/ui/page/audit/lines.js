// The lines of a history as a table.
import { html, useMemo } from 'preact';
import { mayChange } from '../api.js';
import { readable, toBytes, visible } from '../escapes.js';
import { actions, keyCount } from '../text.js';
import { changedBy, choices, covers, nameOf, titleOf } from '../undo/scopes.js';
import { Address, User, timeOf } from './common.js';
import { Value } from './value.js';

// ofTimedKeys are the actions that only happen to keys that an undo leaves alone.
const ofTimedKeys = ['expire', 'refresh', 'revoke', 'lease-end'];
const maxRefusals = 20; // rows
const removals = ['delete', 'compareAndDelete', 'expire', 'revoke', 'lease-end'];

/** @param {Line} line */
function changeOf({ action, request = '', recursive, rangeEnd, count = 0 }) {
  if (action === 'refused') return count ? `${count} more refused, for any key` : `${request} refused`;
  const word = actions[action] ?? action;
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

/**
 * @typedef {Pick<import('./value.js').Props, 'api' | 'versions' | 'use'> &
 *   {label: string, lines: Line[], shown: Scope, undo: false | ((line: Line) => void)}} Props
 */

/** @param {Props} props */
export const Lines = (props) => useMemo(() => tableOf(props), [props.lines, !props.use, !props.undo]);

// Refusals are apart from the changes, which a single client could otherwise push out of sight. The
// server only counts a client's refusals beyond 100 a minute, without their keys.
/** @param {import('./history.js').Records & Pick<Props, 'api' | 'shown'>} props */
export function Refusals({ records, omitted, ...rest }) {
  const here = records.filter((line) => !line.count).length;
  const anywhere = records.reduce((sum, line) => sum + (line.count ?? 0), 0);
  return records.length > 0 && html`
    <details><summary>Refused requests: ${!!omitted && 'at least '}${here}${anywhere > 0 && `, and ${anywhere} more for any key`}</summary>
      <${Lines} label="Latest refusals" lines=${records.slice(0, maxRefusals)} ...${rest} /></details>`;
}

/** @param {Props} props */
function tableOf(props) {
  const { api, label, lines, shown, undo } = props;
  const scopes = lines.map((line) => choices(api, line, shown)[0]);
  /** @param {number} i @returns {number} the index of the next change of the same key */
  const nextOf = (i) => lines.findLast((line, j) => j < i && covers(api, scopes[j], scopes[i]))?.index ?? Infinity;
  const recorded = lines.some((line) => line.time);
  return html`
    <table class="changes" aria-label=${label}>
      <thead><tr><th>when</th>${recorded && html`<th>who</th>`}<th>change</th>${undo && html`<td></td>`}</tr></thead>
      <tbody>${lines.map((line, i) => html`
        <${Row} key=${`${line.index} ${line.time} ${line.key}`} ...${props} line=${line} narrow=${scopes[i]}
          next=${() => nextOf(i)} recorded=${recorded} />`)}</tbody>
    </table>`;
}

// Row names its key unless that is the one that is shown. narrow is the part of the change that is shown.
/** @param {Props & {line: Line, narrow: Scope, next(): number, recorded: boolean}} props */
function Row({ api, line, shown, narrow, next, recorded, versions, undo, use }) {
  const scope = changedBy(line);
  const name = scope && nameOf(api, scope);
  const title = scope ? titleOf(scope) : rangeOf(line);
  const change = visible(changeOf(line));
  const undoable = !ofTimedKeys.includes(line.action) && mayChange(api, nameOf(api, narrow));
  const named = line.key && (title !== titleOf(shown) || line.recursive || line.rangeEnd);
  const hasValue = line.index > 0 && !narrow.prefix && !(line.recursive && narrow.key === scope?.key);
  return html`<tr>
    <td class="time">${line.time && html`<time datetime=${line.time} title=${line.time}>${timeOf(line.time)}</time>`}
      ${line.index > 0 && html`${' '}<small>${api.word} ${line.index}</small>`}</td>
    ${recorded && html`<td class="who"><span data-label="who"><${Who} ...${line} /></span>
      ${line.api && html`${' '}<small>${line.api} API <bdi>${line.member && 'on ' + visible(line.member)}</bdi></small>`}</td>`}
    <td class="wide"><span data-label="change" class=${/removed|refused/.test(change) ? 'bad' : ''}>${change}</span>${' '}
      ${named && html`<a data-label="key" href=${name && api.names.link(name)}><bdi>${title}</bdi></a>`}
      ${hasValue && html`<${Value} api=${api} versions=${versions} name=${narrow.key} index=${line.index} next=${next}
        ends=${removals.includes(line.action)} use=${use} />`}</td>
    ${undo && html`<td class="undo">${undoable && html`
      <button aria-label=${`Undo ${api.word} ${line.index}: ${change} ${title}`} onClick=${() => undo(line)}>Undo</button>`}</td>`}</tr>`;
}

/** @param {Line} line */
function Who({ user, address, forwardedFor, unknownClient }) {
  if (unknownClient) return html`<i class="dim">unknown</i>`;
  if (!address && !user) return html`<i class="dim">the cluster itself</i>`;
  return html`<${User} name=${user} /> <small><${Address} address=${address} forwardedFor=${forwardedFor} /></small>`;
}
