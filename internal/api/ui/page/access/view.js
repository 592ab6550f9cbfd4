// The view Access: the roles and users of one API. It changes nothing, and does not poll.
import { html, useState } from 'preact';
import { everything, guards } from '../api.js';
import { visible } from '../escapes.js';
import { useCurrent } from '../live.js';
import { inWords, patternOf } from './words.js';

const pageSize = 50; // roles
const maxListed = 20; // patterns or users in a cell, before the rest is folded

// survey finds the roles that the user may see, and what anybody may do.
/** @param {Api} api */
async function survey({ loadAccess, session }) {
  const access = await loadAccess();
  const { enabled, user, roles: own } = await access.caller(session.login);
  const all = enabled ? own.some((role) => role.name === 'root') : session.manages;
  const self = user ? [{ name: user, roles: own.map((role) => role.name) }] : [];
  return {
    enabled, all,
    anybody: enabled ? await access.guest() : { name: '', read: [everything], write: [everything] },
    roles: all ? await access.roles() : own.filter((role) => !role.guest).map((role) => async () => role),
    users: all ? access.users : async () => self,
  };
}

/** @param {{api: Api, both: boolean}} props both: the other API is served too */
export function AccessView({ api, both }) {
  const { answer, error } = useCurrent({ read: () => survey(api) }, []);
  const isV2 = api.version === 'v2';
  const other = isV2 ? 'v3' : 'v2';
  return html`
    <section class="access" aria-label="Access">
      <div class="title"><h1>Access to ${api.version} keys</h1>
        ${both && html`<a href=${isV2 ? '#v3-access' : '#access'}>Access to ${other} keys</a>`}</div>
      ${answer?.enabled === false && html`
        <p class="note">Authentication is off for ${api.version} keys, so roles have no effect.</p>`}
      ${answer ? html`<${Roles} api=${api} ...${answer} />` : html`<${Pending} error=${error} />`}
      ${guards.includes(other) && guards.includes('shares') && html`
        <p>Shared directories always need a sign-in, because ${other} has passwords.</p>`}
      ${answer?.all === false && html`<p class="dim">Only root sees the other roles and users.</p>`}
      ${isV2 && html`<p class="dim">
        ${answer?.all && 'The v2 API does not list roles and users whose names begin with _. '}
        <a href="manual/reference/security.md#what-a-right-to-a-directory-implies" target="_blank">A right to a directory</a>
        ${' '}also reaches the keys in it.</p>`}
      <p class="dim">To change roles and users, use${' '}
        <a href=${`manual/security.md#passwords-for-the-${api.version}-api`} target="_blank">the commands</a>.</p>
    </section>`;
}

/** @param {{error?: Failure}} props */
const Pending = ({ error }) => (error
  ? html`<p class="bad" role="alert">The roles and users cannot be read: ${
    error.status === 404 ? 'this member runs a release before 1.8.0.' : visible(error.message)}</p>`
  : html`<p class="dim" role="status">Loading…</p>`);

/** @param {{api: Api} & Awaited<ReturnType<typeof survey>>} props */
function Roles({ api, anybody, roles, users }) {
  const [from, setFrom] = useState(0);
  const to = Math.min(from + pageSize, roles.length);
  const page = useCurrent({ read: () => Promise.all(roles.slice(from, to).map((read) => read())) }, [from]);
  const { answer: people, error } = useCurrent({ read: users }, []);
  /** @param {(user: User) => boolean} wanted */
  const named = (wanted) => people?.filter(wanted).map(({ name }) => html`<li><bdi>${visible(name)}</bdi></li>`);
  /** @param {Role} [role] */
  const holders = (role) => named((user) => !!role && user.roles.includes(role.name));
  const roleless = named((user) => !user.roles.length);
  const strangers = [html`<li><i>anybody without a password</i></li>`, ...holders(anybody) ?? []];
  return html`
    ${roles.length > pageSize && html`<div class="buttons pages">
      <button aria-disabled=${!from} onClick=${() => from && setFrom(from - pageSize)}>Previous</button>
      <span class="dim" role="status">Roles ${from + 1} to ${to} of ${roles.length}</span>
      <button aria-disabled=${to === roles.length} onClick=${() => to < roles.length && setFrom(to)}>Next</button>
    </div>`}
    <table class="stacks" aria-label="Roles">
      <thead><tr><th>role</th><th>may read</th><th>may write</th><th>users</th></tr></thead>
      <tbody>
        <${Row} api=${api} role=${anybody} unnamed="no sign-in" users=${strangers} />
        ${page.answer?.map((role) => html`<${Row} key=${role.name} api=${api} role=${role} users=${holders(role)} />`)}
        ${!!roleless?.length && html`<${Row} api=${api} unnamed="no role" users=${roleless} />`}
      </tbody>
    </table>
    ${(page.error || !page.answer || !people) && html`<${Pending} error=${page.error ?? error} />`}`;
}

/** @param {{api: Api, role?: Role, unnamed?: string, users?: object[]}} props */
function Row({ api, role, unnamed, users }) {
  /** @param {Grant[]} grants */
  const explained = (grants = []) => grants.map((grant) => html`
    <li><bdi class="value">${patternOf(api, grant)}</bdi> <small>${inWords(api, grant)}</small></li>`);
  return html`<tr>
    <td>${role?.name ? html`<strong><bdi>${visible(role.name)}</bdi></strong>` : html`<i class="dim">${unnamed}</i>`}</td>
    <td data-label="may read"><${List} items=${explained(role?.read)} none="nothing" /></td>
    <td data-label="may write"><${List} items=${explained(role?.write)} none="nothing" /></td>
    <td data-label="users">${users && html`<${List} items=${users} none="nobody" />`}</td></tr>`;
}

/** @param {{items: object[], none: string}} props */
function List({ items, none }) {
  const [whole, setWhole] = useState(false);
  if (!items.length) return html`<i class="dim">${none}</i>`;
  return html`
    <ul>${whole ? items : items.slice(0, maxListed)}</ul>
    ${items.length > maxListed && html`
      <button aria-expanded=${whole} onClick=${() => setWhole(!whole)}>All ${items.length}</button>`}`;
}
