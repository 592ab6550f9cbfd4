import { html, render, useEffect, useLayoutEffect, useRef, useState } from 'preact';
import * as requests from './api.js';
import { Boundary, useWindowEvent } from './boundary.js';
import { Keys, identified } from './keys.js';
import * as names from './names.js';
import { Tree } from './tree.js';

const canWrite = requests.setting('pando-ui') === 'on';
const v3Keys = requests.setting('pando-v3'); // "only", "used", "unused" or "off"

// What the page shows are the keys of one API. Nothing of v3's is loaded before somebody wants to see them.
/** @type {Api} */
const v2 = {
  ...requests, names, Tree, loadBulk: () => import('./bulk.js'), loadUndo: () => import('./undo/v2.js'),
  loadAccess: () => import('./access/v2.js'),
};
const loadV3 = () => import('./v3/index.js');

// The page begins with v3's keys if there are no others, unless the address says what to show.
let mayBeginWithV3 = v3Keys === 'used';

// Where the v2 API is off, its addresses lead to v3's keys.
const shownHash = () => (v3Keys === 'only' && !/^#(v3|cluster$)/.test(location.hash) ? '#v3' : location.hash);

/** @param {boolean} empty */
function begun(empty) {
  if (mayBeginWithV3 && empty && !location.hash) location.replace('#v3');
  mayBeginWithV3 = false;
}

// period names the time until the next sign-out. An entry of the browser's history has it as its state
// if a user has searched there with a password.
let period = Math.random();

// currentHash replaces the search of a user who has signed out since, because its text may be a secret.
function currentHash() {
  if (history.state && history.state !== period) {
    history.replaceState(null, '', location.hash.startsWith('#v3') ? '#v3' : '#');
  }
  return shownHash();
}

// useHash follows the address, which says what is shown: #cluster, or what the names of an API make of it.
// It also returns a function that reads the address again.
/** @returns {[string, () => void]} */
function useHash() {
  const [hash, setHash] = useState(currentHash);
  const moved = () => setHash(currentHash());
  useWindowEvent('hashchange', moved, []);
  return [hash, moved];
}

function App() {
  const [hash, moved] = useHash();
  const [cluster, setCluster] = useState(/** @type {Cluster} */ ({ now: null, looks: [], lost: false }));
  const [v3, setV3] = useState(/** @type {Api | null} */ (null));
  const [wrong, setWrong] = useState('');
  const [visits, setVisits] = useState(0);
  useLayoutEffect(() => document.getElementById('user')?.focus(), [visits]); // the element that had the focus is gone
  const wantsV3 = useRef(v3Keys === 'only');
  if (hash !== '#cluster') wantsV3.current = v3Keys !== 'off' && hash.startsWith('#v3');
  useEffect(() => {
    if (wantsV3.current && !v3) loadV3().then((api) => setV3({ ...api }), (error) => setWrong(error.message));
  }, [wantsV3.current]);
  const loaded = v3 ? [v2, v3] : [v2];
  const hasPassword = loaded.some((each) => each.session.login.name);
  // signOut forgets the passwords of both APIs.
  function signOut() {
    for (const each of loaded) requests.beginVisit(each, { ...requests.openSession(each.names.top), known: false });
    period = Math.random();
    moved();
    setVisits((n) => n + 1);
  }
  // The browser may keep the page in memory for its Back button.
  useWindowEvent('pagehide', (event) => event.persisted && signOut(), [v3]);
  const api = wantsV3.current ? v3 : v2;
  /** @type {Place} */
  const at = hash === '#cluster' ? { cluster: true } : api?.names.place(hash) ?? {};
  useLayoutEffect(() => {
    if (at.search && hasPassword) history.replaceState(period, '');
  }, [hash, at.search, hasPassword]);
  if (!api) return html`<p class="note" role="status">${wrong || 'Loading…'}</p>`;
  const shownV3 = v3 && v3Keys !== 'only' ? 'used' : v3Keys;
  const loadOther = async () => identified(api === v2 ? await loadV3() : v2);
  const other = shownV3 === 'used' ? loadOther : undefined;
  /** @param {Session} next */
  const signedIn = (next) => {
    if (!next.login.name) signOut();
    requests.beginVisit(api, next);
    setVisits(visits + 1);
  };
  return html`<${Keys} key=${api.word + visits} api=${api} at=${at} cluster=${cluster} looked=${setCluster}
    canWrite=${canWrite} other=${other} v3=${shownV3} begun=${begun} signedIn=${signedIn} signOut=${hasPassword && signOut} />`;
}

render(html`<${Boundary}><${App} /><//>`, document.body);
