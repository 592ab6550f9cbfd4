// The view Access: who may do what. It changes nothing. No event tells of a change of the rules, so it polls.
import { html, useState } from 'preact';
import { guards } from '../api.js';
import { forURL, toBytes, visible } from '../escapes.js';
import { useCurrent } from '../live.js';
import { askAccess, nameIn, survey } from './survey.js';

/** @typedef {import('./survey.js').Line} Line */

const pause = () => 3000; // ms
const pageSize = 50; // rows of a table
const maxListed = 20; // patterns or users in a cell, before the rest is folded

/** @param {{api: Api, both: boolean, denied(error: Failure): void}} props both: the other API is served too */
export function AccessView({ api, both, denied }) {
  /** @type {Source<import('./survey.js').Survey>} */
  const source = { read: (signal, last) => survey(api, signal, last), pause, denied };
  const { answer: last, error } = useCurrent(source, []);
  const answer = error ? undefined : last;
  const own = answer?.whole === false;
  const other = api.version === 'v2' ? 'v3' : 'v2';
  return html`
    <section class="access" aria-label="Access">
      <div class="title"><h1>${own ? `Your access to ${api.version} keys` : 'Access'}</h1>
        ${own && both && html`<a href=${other === 'v3' ? '#v3-access' : '#access'}>Your access to ${other} keys</a>`}</div>
      ${last?.whole && html`<${Question} api=${api} />`}
      ${answer?.whole && html`<h2>Roles</h2>`}
      ${!!answer?.notes.length && html`<div class="note"><${List} items=${answer.notes.map((note) => html`<li>${visible(note)}</li>`)} /></div>`}
      ${answer ? html`<${Roles} lines=${answer.lines} />` : html`<${Pending} what="roles and users" error=${error} />`}
      ${own && guards.includes(other) && guards.includes('shares') && html`
        <p>Shared directories always need a sign-in, because ${other} has passwords.</p>`}
      ${own && api.session.restricted && html`<p class="dim">Only root sees the other roles and users, and who can reach a key.</p>`}
      <p class="dim">In v2, <a href="manual/reference/security.md#what-a-right-to-a-directory-implies" target="_blank">a right to a directory</a>
        ${' '}also reaches the keys in it.</p>
      ${answer && (answer.whole || !api.session.restricted) && html`<${Guide} />`}
    </section>`;
}

/** @param {{what: string, error?: Failure}} props */
const Pending = ({ what, error }) => (error
  ? html`<p class="bad" role="alert">The ${what} cannot be read: ${visible(error.message)}</p>`
  : html`<p class="dim" role="status">Loading…</p>`);

// Question asks the server who can read or write a key, as `pando auth who` does.
/** @param {{api: Api}} props */
function Question({ api }) {
  const [key, setKey] = useState('');
  /** @param {Targeted<HTMLFormElement>} event */
  function submit(event) {
    event.preventDefault();
    setKey(event.target.asked.value.trim());
  }
  return html`
    <form class="question" onSubmit=${submit}>
      <label>Who can read or write the key <input name="asked" placeholder="/prod/db/url" spellcheck="false" autocomplete="off" /></label>
      <button>Ask</button>
    </form>
    ${key && html`<${Reach} key=${key} api=${api} name=${key} />`}`;
}

/** @param {{api: Api, name: string}} props */
function Reach({ api, name }) {
  /** @type {Source<{rows: {user: string, api: string, read: boolean, write: boolean, through: string}[]}>} */
  const source = { read: (signal) => askAccess(api, '?key=' + forURL(toBytes(name)), signal), pause };
  const { answer, error } = useCurrent(source, []);
  if (error || !answer) return html`<${Pending} what="rights to that key" error=${error} />`;
  /** @param {(typeof answer.rows)[number]} row */
  const draw = (row) => html`<tr>
    <td><${Holder} name=${nameIn(row.user)} /></td>
    <td data-label="API">${row.api}</td>
    <td data-label="may">${[row.read && 'read', row.write && 'write'].filter(Boolean).join(' and ')}</td>
    <td data-label="through"><bdi>${visible(row.through)}</bdi></td></tr>`;
  return html`
    <h2>Access to <bdi>${visible(name)}</bdi></h2>
    <${Table} name=${`Access to ${visible(name)}`} what="Rows" heads=${['who', 'API', 'may', 'through']} rows=${answer.rows} draw=${draw} />`;
}

// Table shows a page of its rows at a time.
/** @template T @param {{name: string, what: string, heads: string[], rows: T[], draw(row: T): object}} props */
function Table({ name, what, heads, rows, draw }) {
  const [wanted, setFrom] = useState(0);
  const from = wanted < rows.length ? wanted : 0;
  const to = Math.min(from + pageSize, rows.length);
  return html`
    ${rows.length > pageSize && html`<div class="buttons pages">
      <button aria-disabled=${!from} onClick=${() => from && setFrom(from - pageSize)}>Previous</button>
      <span class="dim" role="status">${what} ${from + 1} to ${to} of ${rows.length}</span>
      <button aria-disabled=${to === rows.length} onClick=${() => to < rows.length && setFrom(to)}>Next</button>
    </div>`}
    <table class="stacks" aria-label=${name}>
      <thead><tr>${heads.map((head) => html`<th>${head}</th>`)}</tr></thead>
      <tbody>${rows.slice(from, to).map(draw)}</tbody>
    </table>`;
}

/** @param {{lines: Line[]}} props */
const Roles = ({ lines }) => html`
  <${Table} name="Roles" what="Roles" heads=${['role', 'may read', 'may write', 'users']} rows=${lines} draw=${drawRole} />`;

/** @param {Line} line */
function drawRole({ name, label, read, write, users }) {
  /** @param {Line['read']} rights */
  const explained = (rights) => rights.map(({ pattern, words }) => html`
    <li><bdi class="value">${pattern}</bdi> <small>${words}</small></li>`);
  return html`<tr key=${name}>
    <td>${name ? html`<strong><bdi>${name}</bdi></strong>` : html`<i class="dim">${label}</i>`}</td>
    <td data-label="may read"><${List} items=${explained(read)} none="nothing" /></td>
    <td data-label="may write"><${List} items=${explained(write)} none="nothing" /></td>
    <td data-label="users"><${List} items=${users.map((user) => html`<li><${Holder} ...${user} /></li>`)} none="nobody" /></td></tr>`;
}

/** @param {import('./survey.js').Holder} props */
const Holder = ({ name, only }) => html`
  ${name ? html`<bdi>${name}</bdi>` : html`<i>anybody without a password</i>`}${only && html` <i class="dim">in ${only}</i>`}`;

/** @param {{items: object[], none?: string}} props */
function List({ items, none }) {
  const [whole, setWhole] = useState(false);
  if (!items.length) return html`<i class="dim">${none}</i>`;
  return html`
    <ul>${whole ? items : items.slice(0, maxListed)}</ul>
    ${items.length > maxListed && html`
      <button aria-expanded=${whole} onClick=${() => setWhole(!whole)}>All ${items.length}</button>`}`;
}

const Guide = () => html`
  <h2>Change access</h2>
  <p><a href="manual/security.md#give-a-team-access" target="_blank">Give access</a>${', '}
    <a href="manual/security.md#take-access-away" target="_blank">Take access away</a>${' or '}
    <a href="manual/security.md#change-a-password-or-remove-a-user" target="_blank">Change a password</a>.</p>`;
