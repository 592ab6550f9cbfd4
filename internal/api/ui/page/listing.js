// What a directory holds, live and in pages.
import { html, useEffect, useLayoutEffect, useReducer, useRef, useState } from 'preact';
import { isAbsent, removed } from './api.js';
import { Excerpt } from './excerpt.js';
import { LeftOut } from './leftout.js';
import { mayPass, useCurrent } from './live.js';
import { duration, left, renewalPause } from './text.js';

const pageSize = 50;

/** @typedef {Contents & {from: string, mayHide: boolean}} Page from is where it begins */

// concerns reports whether an event may change a page. A new value of a key elsewhere does not.
/** @param {Api} api @param {string} dir @param {Contents | undefined} page @param {Change} event */
function concerns({ names, version }, dir, page, event) {
  const { key } = event.node;
  if (names.endsWith(dir, key)) return true;
  if (!names.isBelow(key, dir)) return false;
  const isNew = version === 'v2' ? !event.prevNode : event.action === 'create';
  return !page || isNew || removed(event) || page.nodes.some((node) => node.key === key);
}

// mayHide reports whether a directory may have hidden keys. Only root can find that out.
/** @param {Api} api @param {string} dir */
const mayHide = async (api, dir) => api.session.restricted
  || api.contents(dir, { from: '', hidden: true, limit: 1, known: [] }).then(({ nodes }) => nodes.length > 0, () => true);

/** @type {(api: Api, dir: string, from: string, hidden?: boolean) => Source<Page>} */
const pageOf = (api, dir, from, hidden) => ({
  async read(_, last) {
    const page = await api.contents(dir, { from, hidden, limit: pageSize, known: last?.nodes ?? [] }).catch((error) => {
      if (isAbsent(error) && api.session.roots.some(({ key }) => key === dir)) return { nodes: [], next: '' };
      throw error;
    });
    return { ...page, from, mayHide: hidden === false && !from && !page.nodes.length && await mayHide(api, dir) };
  },
  concerns: (event, page) => concerns(api, dir, page, event),
  pause: (page) => Math.min(...page.nodes.filter((node) => api.version === 'v2' || node.lease).map(renewalPause)),
});

/** @param {Failure} error */
function explain(error) {
  if (error.denied) return 'You may not list this directory.';
  return isAbsent(error) ? 'This directory is gone.' : `This list is not up to date: ${error.message}`;
}

/** @param {{api: Api, name: string, tree: Tree, showHidden(): void}} props */
export function Listing({ api, name, tree, showHidden }) {
  const [starts, setStarts] = useState(['']); // of the pages up to the wanted one
  const [shown, setShown] = useState(name !== api.names.top); // others may be watching when the page opens
  const from = starts[starts.length - 1];
  const { answer: page, error } = useCurrent(pageOf(api, name, from, tree.hidden), [from, tree, tree.begun, tree.hidden]);
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => { box.current?.closest('section')?.scrollTo(0, 0); }, [page?.from]);
  if (!page && !error) return html`<p class="dim">Loading…</p>`;
  const { nodes, next } = page && (!error || mayPass(error)) ? page : { nodes: [], next: '' };
  const timed = nodes.some((node) => node.expiration || node.lease);
  // The buttons are never disabled, for they would lose the keyboard's focus.
  return html`
    <div class="listing" ref=${box}>
      ${error && html`<p class="bad" role="status">${explain(error)}</p>`}
      ${(from || next) && html`<div class="buttons pages">
        <button aria-disabled=${!from} onClick=${() => from && setStarts(starts.slice(0, -1))}>Previous</button>
        <span class="dim" role="status">Page ${starts.length}</span>
        <button aria-disabled=${!next} onClick=${() => next && page?.from === from && setStarts([...starts, next])}>Next</button>
      </div>`}
      ${!error && !nodes.length && html`<p class="dim">${from ? 'No more keys.' : emptyText(api, name, page?.mayHide)}</p>`}
      ${!error && page?.mayHide && html`<${LeftOut} api=${api} showHidden=${showHidden} />`}
      ${nodes.length > 0 && html`<table class="keys" aria-label="Contents">
        <thead><tr><th class="key">name</th><th>
          ${shown ? 'value' : html`<button onClick=${() => setShown(true)}>Show values</button>`}
        </th>${timed && html`<th class="time">TTL left</th>`}</tr></thead>
        <tbody>${nodes.map((node) => html`<tr key=${node.key}>
          <td class="key"><${KeyLink} api=${api} node=${node} dir=${name} /></td>
          <td class="wide">${node.dir ? html`<span class="dim">${countOf(api, node, tree.hidden)}</span>` : shown && html`<${Excerpt} node=${node} />`}</td>
          ${timed && html`<td class="time">${node.expiration ? html`<${Countdown} node=${node} />` : node.lease && 'has a lease'}</td>`}
        </tr>`)}</tbody>
      </table>`}
    </div>`;
}

// Roots takes the place of the listing of a directory that only leads to the user's keys.
/** @param {{api: Api, name: string, nodes: Entry[]}} props */
export const Roots = ({ api, name, nodes }) => nodes.length > 0 && html`
  <table class="keys" aria-label="Contents"><tbody>${nodes.map((node) => html`<tr key=${node.key}>
    <td class="key"><${KeyLink} api=${api} node=${node} dir=${name} /></td>
    <td class="wide dim">${node.dir && 'directory'}</td></tr>`)}</tbody></table>`;

/** @param {Api} api @param {string} dir */
function emptyText({ names, version }, dir, mayHide = false) {
  if (mayHide) return 'This directory has no visible keys.';
  if (dir !== names.top && version === 'v3') {
    return html`This directory is empty. <a href=${names.searchLink(names.typed(dir))}>Search for its name</a>`;
  }
  if (dir !== names.top) return 'This directory is empty.';
  if (version === 'v3') return 'Nothing is stored in v3. Its first key closes the way back to etcd 2.3.';
  return html`Nothing is stored yet. Try <code>pando set /greeting hello</code>, and the key appears here.`;
}

// KeyLink names a key or directory below dir.
/** @param {{api: Api, node: Entry, dir: string}} props */
export const KeyLink = ({ api: { names }, node, dir }) => html`
  <a href=${names.link(node.key)}><bdi>${names.within(node.dir ? names.inside(node.key) : node.key, dir)}</bdi></a>`;

// countOf: v2 counts what is directly in a directory, and v3 all keys below. v2 counts hidden names
// only while they are shown.
/** @param {Api} api @param {Entry} node @param {boolean} [hidden] */
function countOf({ version }, { count }, hidden) {
  if (count === undefined) return 'directory';
  if (count === 0) return hidden === false ? 'no visible entries' : 'empty directory';
  const [one, many] = version === 'v2' ? ['entry', 'entries'] : ['key', 'keys'];
  return `${count} ${count === 1 ? one : many}`;
}

/** @param {{node: Entry}} props */
export function Countdown({ node }) {
  const [, tick] = useReducer((n) => n + 1, 0);
  useEffect(() => {
    const timer = setInterval(tick, 1000);
    return () => clearInterval(timer);
  }, []);
  return duration(left(node));
}
