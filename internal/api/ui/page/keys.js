import { html, useEffect, useLayoutEffect, useReducer, useRef, useState } from 'preact';
import { ownDrafts, permits } from './api.js';
import { withHidden } from './tree.js';
import { TreeView } from './treeview.js';
import { View, show } from './view.js';

/** @typedef {{sign: string, onArrival?: boolean}} Asking why the user is asked to sign in */

/** @type {Set<NewDraft>} */
const newKeys = new Set(); // the dialogs "New key" that their users have not closed

const loadAccessView = async () => (await import('./access/view.js')).AccessView;
const rightsPause = 5000; // ms between two looks at the roles of a user who is not root
const whoAreYou = 'This server wants to know who you are.';

// whySignIn explains that the server has refused the user's login. v3 does not say why a token has ended.
/** @param {Session} session */
function whySignIn({ user, login }) {
  if (login.token) return 'Your session has ended. A restart of the server can cause that, or a change of users or roles.';
  return user ? 'The server does not know you any more.' : whoAreYou;
}

/** @param {Api} api */
const sessionOf = async (api) => (await import('./access/session.js')).sessionOf(api);

// identified returns an API once it is known who uses it.
/** @param {Api} api */
export async function identified(api) {
  if (!api.session.known) Object.assign(api.session, await sessionOf(api));
  return api;
}

// needsName reports whether a visitor who has not signed in would be refused at a place.
/** @param {Session} session @param {Tree} tree @param {Place} at */
function needsName({ user, grants }, tree, { key = tree.names.top }) {
  if (user) return false;
  return !grants.length || !(tree.covers(key) || permits(grants, key));
}

// useRights passes changed roles to adopt. No event tells of a new right.
/** @param {Api} api @param {Tree} tree @param {(next: Session) => Promise<unknown>} adopt @param {(error: Failure) => void} failed */
function useRights(api, tree, adopt, failed) {
  useEffect(() => {
    if (!api.session.restricted) return undefined;
    let known = JSON.stringify(api.session.roles);
    const timer = setInterval(() => document.hidden || look().catch(refused), rightsPause);
    async function look() {
      const next = await sessionOf(api);
      if (JSON.stringify(next.roles) !== known) await adopt(next);
      known = JSON.stringify(next.roles);
    }
    /** @param {Failure} error */
    function refused(error) {
      if (!error.denied) return;
      clearInterval(timer); // each refusal counts as a guess
      failed(error);
    }
    return () => clearInterval(timer);
  }, [tree, api.session.restricted]);
}

// useTree returns the tree of the user's keys, and replaces it when the rights change.
// failed takes the error of a read, and reveal opens the way to a key.
/**
 * @param {Pick<KeysProps, 'api' | 'at' | 'begun'>} props
 * @param {(note: string) => void} setNote @param {(asking: Asking | null) => void} setAsking
 */
function useTree({ api, at, begun }, setNote, setAsking) {
  const { session } = api;
  const [, changed] = useReducer((n) => n + 1, 0);
  // Without passwords, the first keys are on their way while the page is rendered.
  const [tree, setTree] = useState(() => new api.Tree(session.known ? session.roots : [], changed).ask(at.key));
  const renewal = useRef(/** @type {Promise<unknown> | null} */ (null)); // the recheck under way

  async function begin(fresh = new api.Tree(session.roots, changed)) {
    await fresh.begin(session.barred ? undefined : at.key);
    const stranger = session.barred || needsName(session, fresh, at);
    if (stranger) setAsking({ sign: whoAreYou, onArrival: true });
    if (fresh.roots.length) begun(fresh.whole && !fresh.rows().length);
    setTree(fresh);
    changed();
    setNote('');
  }

  // adopt takes over the user's current rights. It reports whether they have needed a new tree.
  /** @param {Session} next */
  async function adopt(next) {
    const differs = [tree, session].some(({ roots }) => JSON.stringify(roots) !== JSON.stringify(next.roots));
    Object.assign(session, next);
    await (differs ? begin() : changed());
    return differs;
  }

  // recheck follows a refusal. With the same rights, only a sign-in helps.
  /** @param {Failure} refusal */
  async function recheck(refusal) {
    if (refusal.stranger && session.user) throw refusal;
    if (await adopt(await sessionOf(api))) return;
    setAsking({ sign: session.user ? `${session.user} may not read that.` : whoAreYou });
  }

  /** @param {Failure} error */
  function failed(error) {
    if (!error.denied) return setNote(error.message);
    renewal.current ??= recheck(error).catch(({ denied, message }) => {
      const why = whySignIn(session);
      // A guest's directory can be refused because it is shared. The others still open.
      const onArrival = denied && !tree.begun && !tree.roots.length;
      setAsking({ sign: denied ? why : message, onArrival });
      if (onArrival) tree.begin().then(changed);
    }).finally(() => { renewal.current = null; });
  }

  // reveal adds a readable key to the tree if necessary, so that the watch and the search cover it.
  /** @param {string} key */
  async function reveal(key) {
    if (tree.covers(key)) return tree.reveal(key);
    const { roots, grants } = session;
    if (!permits(grants, key)) return;
    const { rootsWith } = await import('./access/session.js');
    const wider = new api.Tree(await rootsWith(api, tree.roots, key), changed);
    await wider.begin(key);
    if (session.roots !== roots) return; // the roots have changed meanwhile
    if (!wider.covers(key)) return; // v3 has found a directory, which the page opens next
    session.roots = wider.roots;
    setTree(wider);
  }

  const [attempt, tryAgain] = useReducer((n) => n + 1, 0);
  useLayoutEffect(() => { // which does not wait for the browser to draw the page without keys
    identified(api).then(() => begin(tree.roots === session.roots ? tree : undefined)).catch((error) => {
      failed(error);
      if (!error.denied) setTimeout(tryAgain, 2000); // the server is starting, or away
    }).then(show);
  }, [attempt]);
  useRights(api, tree, adopt, failed);
  return { tree, failed, reveal };
}

// useHidden returns the function that shows or hides v2's hidden keys. Each entry of the browser's history
// has an address of its own, so the choice is written into whichever is shown.
/** @param {Api} api @param {Tree} tree @param {(error: Failure) => void} failed */
function useHidden({ session }, tree, failed) {
  useEffect(() => {
    if (!tree.begun || tree.hidden === undefined || session.restricted) return;
    if (tree.hidden === (location.search === withHidden)) return;
    history.replaceState(history.state, '', location.pathname + (tree.hidden ? withHidden : '') + location.hash);
  }, [tree.begun, tree.hidden, location.href]);
  return (shown = true) => {
    tree.hidden = shown;
    tree.reload().catch(failed);
  };
}

// useNewKey returns the draft of the dialog "New key", which outlives a visit, and functions that open and close it.
/** @param {Api} api */
function useNewKey(api) {
  const [, changed] = useReducer((n) => n + 1, 0);
  const [draft] = ownDrafts(api, newKeys);
  if (draft) draft.user = api.session.user;
  /** @type {DetailProps['make']} */
  function make(dir, within, missing) {
    if (!draft) newKeys.add({ api, user: api.session.user, dir, within, missing, fields: {} });
    changed();
  }
  return { draft, make, close: () => newKeys.delete(draft) && changed() };
}

// Keys is the page for the keys of one API: their tree, what is at the place that the address says, and the dialogs. It calls
// begun(empty) when the first keys are there.
/** @param {KeysProps} props */
export function Keys({ api, other, at, cluster, looked, canWrite, v3, begun, signedIn, signOut }) {
  const [live, setLive] = useState('');
  const [asking, setAsking] = useState(/** @type {Asking | null} */ (null));
  const [note, setNote] = useState('');
  const [removal, setRemoval] = useState(/** @type {Removal | null} */ (null));
  const [shares, setShares] = useState(/** @type {string[]} */ ([]));
  const [unsaved, setUnsaved] = useState(/** @type {string[]} */ ([]));
  const [openDir, setOpenDir] = useState(/** @type {string | undefined} */ (undefined));
  const [searches, searchAgain] = useReducer((n) => n + 1, 0);
  const { draft, make, close } = useNewKey(api);
  const { tree, failed, reveal } = useTree({ api, at, begun }, setNote, setAsking);
  const { names, session } = api;
  /** @param {string} key */
  const go = (key) => { location.hash = names.link(key); };

  // No key is read while a stranger is asked to sign in. A user who may read all keys need not wait for the tree.
  const mayRead = (tree.begun || (tree.whole && !session.barred)) && !asking?.onArrival;
  const outside = at.key && !tree.covers(at.key);
  useEffect(() => setNote(''), [at.key, live]);
  const view = (at.cluster && 'Cluster') || (at.access && 'Access');
  const atStart = !view && !at.search && !at.key;
  const shown = atStart && tree.begun ? names.top : at.key;
  const title = view || at.search || (at.key && names.title(at.key));
  useEffect(() => { document.title = title ? `${title} – Pando` : 'Pando'; }, [title]);
  const follows = tree.begun && tree.roots.length > 0 && !(session.barred && tree.whole);
  const hiddenKey = api.version === 'v2' && at.key?.includes('/_') && !outside ? at.key : undefined;

  /** @param {string} key */
  const created = (key) => {
    close();
    if (!session.restricted || [key, names.inside(key)].some((path) => permits(session.grants, path))) go(key);
    else setNote(`${names.title(key)} was created. Your roles do not let you read it.`);
  };
  /** @param {string} key */
  const open = (key, more = false) => (more ? tree.load(key, true) : tree.toggle(key)).catch(failed);
  const showHidden = useHidden(api, tree, failed);
  const isDir = shown && (shown === openDir || tree.dirs.has(shown) || tree.find(shown)?.dir);
  return html`
    ${follows && html`
      <${View} of="Follow" api=${api} tree=${tree} hiddenKey=${hiddenKey} lost=${cluster.lost} state=${setLive} denied=${failed} />`}
    <${View} of="Look" closely=${!!at.cluster || asking?.sign === ''} cluster=${cluster} looked=${looked} />
    ${session.known && html`
      <${View} of="ListShares" api=${api} now=${cluster.now} found=${setShares} />`}
    <${View} of="ListUnsaved" api=${api} found=${setUnsaved} />
    <${View} of="Header" instead=${html`<header />`} api=${api} cluster=${cluster} live=${follows && !outside && live}
      canWrite=${canWrite} at=${at} signIn=${() => setAsking({ sign: '' })} signOut=${signOut} searchAgain=${searchAgain} />
    ${note && (tree.begun || !at.cluster) && html`<p class="note" role="alert">${note} <button onClick=${() => setNote('')}>Close</button></p>`}
    ${removal && html`<${View} of="Removed" key=${removal.index} api=${api} ...${removal} close=${() => setRemoval(null)} />`}
    ${draft && html`<${View} of="NewKey" key=${draft} draft=${draft} close=${close} done=${created} denied=${failed} />`}
    ${asking && !(asking.onArrival && view) && html`
      <${View} of="SignIn" api=${api} now=${cluster.now} why=${asking.sign} close=${() => setAsking(null)} done=${signedIn} />`}
    <main class=${view ? 'alone' : isDir ? 'dir' : atStart ? '' : 'chosen'}>
      <nav aria-label="Tree">
        ${v3 === 'used' && html`<${Choice} home=${names.home} />`}
        <${Tools} api=${api} tree=${tree} above=${nearest(tree, at.key, !!isDir)} canWrite=${canWrite} make=${make} showHidden=${showHidden} />
        ${session.note && html`<p class="note" role="status">${session.note}</p>`}
        <${TreeView} tree=${tree} shares=${shares} unsaved=${unsaved} selected=${at.key} select=${go} open=${open} />
        ${v3 === 'unused' && html`<a class="foot" href="#v3">Keys of the v3 API</a>`}
      </nav>
      ${at.cluster && html`<${View} of="ClusterView" cluster=${cluster} api=${api} shares=${shares} />`}
      ${at.access && session.known && html`
        <${View} of="Later" load=${loadAccessView} api=${api} both=${v3 === 'used' || v3 === 'unused'} denied=${failed} />`}
      ${at.search && mayRead && html`
        <${View} of="Search" key=${searches} api=${api} other=${other} text=${at.search} values=${at.values}
          hidden=${tree.hidden} showHidden=${showHidden} />`}
      ${shown && mayRead && html`<${View} of="Detail" api=${api} tree=${tree} name=${shown} shares=${shares}
        reveal=${() => reveal(shown)} canWrite=${canWrite} denied=${failed} make=${make} other=${other} showHidden=${showHidden}
        gone=${setRemoval} foundDir=${setOpenDir} goUp=${() => go(names.parent(shown))} />`}
    </main>`;
}

// Choice is between the two APIs, where both have keys.
/** @param {{home: string}} props */
const Choice = ({ home }) => html`
  <div class="apis">
    <a href="#" aria-current=${home === '#'}>v2 keys</a>
    <a href="#v3" aria-current=${home === '#v3'}>v3 keys</a>
  </div>`;

// Tools are the buttons above the tree. above is the directory that they propose.
/** @param {Pick<DetailProps, 'api' | 'canWrite' | 'make'> & {tree: Tree, above: string, showHidden(shown: boolean): void}} props */
function Tools({ api, tree, above, canWrite, make, showHidden }) {
  /** @param {Targeted<HTMLInputElement>} event */
  const choose = (event) => showHidden(event.target.checked);
  return html`
    <div class="tools">
      ${canWrite && html`<button onClick=${() => make(false, above)}>New key</button>`}
      ${canWrite && api.makeDir && html`<button onClick=${() => make(true, above)}>New directory</button>`}
      ${tree.hidden !== undefined && !api.session.restricted && html`
        <label title="Names that begin with _"><input type="checkbox" checked=${tree.hidden} onChange=${choose} /> hidden</label>`}
    </div>`;
}

// nearest is the directory that a new key most likely belongs in.
/** @param {Tree} tree @param {string | undefined} key @param {boolean} isDir */
function nearest(tree, key, isDir) {
  if (key) return isDir ? key : tree.names.parent(key);
  const dirs = tree.roots.filter(({ kind }) => kind === 'dir').map((root) => root.key);
  return dirs.find((dir) => !dir.startsWith('/_')) ?? dirs[0] ?? tree.names.top; // a team also has /_locks/TEAM
}
