import { html, useEffect, useLayoutEffect, useReducer, useRef, useState } from 'preact';
import { permits, rootOf } from './api.js';
import { TreeView } from './treeview.js';
import { View, show } from './view.js';

/** @typedef {{sign?: string, onArrival?: boolean, dir?: boolean, within?: string, missing?: string}} Asking the open dialog */

const loadAccessView = async () => (await import('./access/view.js')).AccessView;
const whoAreYou = 'This server wants to know who you are.';

/** @param {Api} api */
const sessionOf = async (api, login = api.session.login) => (await import('./access/session.js')).sessionOf(api, login);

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
  return !grants.length || !(rootOf(tree, key) || permits(grants, key) || tree.rootsBelow(key));
}

// useTree returns the tree of the user's keys, and replaces it when the user or the rights change.
// failed takes the error of a read, and enter signs a user in.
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

  /** @param {Session} next */
  async function begin(next, fresh = new api.Tree(next.roots, changed)) {
    await fresh.begin(next.barred ? undefined : at.key);
    Object.assign(session, next);
    const stranger = next.barred || needsName(next, fresh, at);
    if (stranger && !at.access) setAsking({ sign: whoAreYou, onArrival: true });
    if (next.roots.length) begun(fresh.whole && !fresh.rows().length);
    setTree(fresh);
    setNote('');
  }

  // recheck follows a refusal. New rights get a new tree. With the same rights, only a sign-in helps.
  /** @param {Failure} refusal */
  async function recheck(refusal) {
    if (refusal.stranger && session.user) throw refusal;
    const next = await sessionOf(api);
    const differs = [tree, session].some(({ roots }) => JSON.stringify(roots) !== JSON.stringify(next.roots));
    if (differs) return begin(next);
    Object.assign(session, next);
    setAsking({ sign: next.user ? `${next.user} may not read that.` : whoAreYou });
  }

  /** @param {Failure} error */
  function failed(error) {
    if (!error.denied) return setNote(error.message);
    renewal.current ??= recheck(error).catch(({ denied, message }) => {
      const why = session.user ? 'The server does not know you any more.' : whoAreYou;
      // A guest's directory can be refused because it is shared. The others still open.
      const onArrival = denied && !tree.begun && !tree.roots.length;
      setAsking({ sign: denied ? why : message, onArrival });
      if (onArrival) tree.begin();
    }).finally(() => { renewal.current = null; });
  }

  // include adds a readable key to the tree, so that the watch and the search cover it.
  /** @param {string} key */
  async function include(key) {
    const { roots, grants } = session;
    if (!permits(grants, key)) return;
    const { rootsWith } = await import('./access/session.js');
    const wider = new api.Tree(await rootsWith(api, tree.roots, key), changed);
    await wider.begin(key);
    if (session.roots !== roots) return; // the user or the rights have changed meanwhile
    session.roots = wider.roots;
    wider.unsaved = tree.unsaved;
    setTree(wider);
  }

  useLayoutEffect(() => { // which does not wait for the browser to draw the page without keys
    let timer = 0;
    async function first() {
      try {
        await identified(api);
        await begin(session, tree.roots === session.roots ? tree : undefined);
      } catch (error) {
        failed(error);
        if (!error.denied) timer = setTimeout(first, 2000); // the server is starting, or away
      }
      show();
    }
    first();
    return () => clearTimeout(timer);
  }, []);

  /** @param {Login} login @param {string} password */
  async function enter(login, password) {
    await renewal.current;
    let undo, next;
    try {
      undo = await api.signIn(login.name, password);
      next = await sessionOf(api, login);
      session.typed = next.typed;
      await begin(next);
    } catch (error) {
      undo?.();
      changed();
      if (!error.denied || (next && !next.typed)) throw error;
      throw new Error(next ? 'Wrong name or password, or you have to name other directories.' : 'Wrong name or password.');
    }
    setAsking(null);
  }
  return { tree, failed, include, enter };
}

// Keys is the page for the keys of one API: their tree, what is at the place that the address says, and the dialogs. It calls
// begun(empty) when the first keys are there.
/** @param {KeysProps} props */
export function Keys({ api, other, at, cluster, looked, canWrite, v3, begun }) {
  const [live, setLive] = useState('');
  const [asking, setAsking] = useState(/** @type {Asking | null} */ (null));
  const [note, setNote] = useState('');
  const [removal, setRemoval] = useState(/** @type {Removal | null} */ (null));
  const [shares, setShares] = useState(/** @type {string[]} */ ([]));
  const { tree, failed, include, enter } = useTree({ api, at, begun }, setNote, setAsking);
  const { names, session, session: { user } } = api;
  /** @param {string} key */
  const go = (key) => { location.hash = names.link(key); };

  // No key is read before the rights are known, or while a stranger is asked to sign in.
  const mayRead = (tree.whole || tree.begun) && !asking?.onArrival;
  const outside = mayRead && at.key && !rootOf(tree, at.key) && !tree.rootsBelow(at.key) ? at.key : '';
  useEffect(() => {
    if (outside) include(outside).catch(() => {}); // the view of the key says what is wrong
  }, [at.key, mayRead, session.login]);
  useEffect(() => setNote(''), [at.key]);
  useEffect(() => {
    if (!tree.begun || !mayRead || !at.key || at.key === names.top) return;
    tree.reveal(at.key).catch((error) => { if (error.code !== api.codes.notFound) failed(error); });
  }, [tree, tree.begun, mayRead, at.key]);
  const view = (at.cluster && 'Cluster') || (at.access && 'Access');
  const atStart = !view && !at.search && !at.key;
  const shown = atStart && tree.begun ? names.top : at.key;
  const title = view || at.search || (at.key && names.title(at.key));
  useEffect(() => { document.title = title ? `${title} – Pando` : 'Pando'; }, [title]);
  const follows = tree.begun && tree.roots.length > 0 && !(session.barred && tree.whole);

  /** @type {DetailProps['make']} */
  const make = (dir, within, missing) => setAsking({ dir, within, missing });
  const close = () => setAsking(null);
  /** @param {string} key */
  const created = (key) => {
    close();
    go(key);
  };
  /** @param {Removal} what */
  const gone = (what) => {
    setRemoval(what);
    go(names.parent(what.name));
  };
  /** @param {string} key */
  const open = (key, more = false) => (more ? tree.load(key, true) : tree.toggle(key)).catch(failed);
  const isDir = shown && (tree.dirs.has(shown) || tree.find(shown)?.dir);
  return html`
    ${follows && html`
      <${View} of="Follow" api=${api} tree=${tree} lost=${cluster.lost} state=${setLive} denied=${failed} />`}
    <${View} of="Look" closely=${!!at.cluster || asking?.sign === ''} cluster=${cluster} looked=${looked} />
    ${session.known && html`
      <${View} of="ListShares" key=${'shares of ' + user} api=${api} now=${cluster.now} found=${setShares} />`}
    <${View} of="Header" instead=${html`<header />`} api=${api} cluster=${cluster} live=${follows && !outside && live}
      canWrite=${canWrite} at=${at} signIn=${() => setAsking({ sign: '' })} />
    ${note && (tree.begun || !at.cluster) && html`<p class="note" role="alert">${note} <button onClick=${() => setNote('')}>Close</button></p>`}
    ${removal && html`<${View} of="Removed" key=${removal.index} api=${api} ...${removal} close=${() => setRemoval(null)} />`}
    ${asking?.sign !== undefined && html`
      <${View} of="SignIn" api=${api} now=${cluster.now} why=${asking.sign} close=${close} done=${enter} />`}
    ${asking?.within !== undefined && html`<${View} of="NewKey" api=${api} ...${asking} close=${close} done=${created} />`}
    <main class=${view ? 'alone' : isDir ? 'dir' : atStart ? '' : 'chosen'}>
      <nav aria-label="Tree">
        ${v3 === 'used' && html`<${Choice} home=${names.home} />`}
        <${Tools} api=${api} tree=${tree} at=${at} canWrite=${canWrite} make=${make} failed=${failed} />
        ${session.note && html`<p class="note" role="status">${session.note}</p>`}
        <${TreeView} tree=${tree} shares=${shares} selected=${at.key} select=${go} open=${open} />
        ${v3 === 'unused' && html`<a class="foot" href="#v3">Keys of the v3 API</a>`}
      </nav>
      ${at.cluster && html`<${View} of="ClusterView" cluster=${cluster} api=${api} shares=${shares} />`}
      ${at.access && session.known && html`
        <${View} of="Later" key=${'access of ' + user} load=${loadAccessView} api=${api} both=${v3 === 'used' || v3 === 'unused'} />`}
      ${at.search && mayRead && html`
        <${View} of="Search" api=${api} other=${other} text=${at.search} values=${at.values} hidden=${tree.hidden} />`}
      ${shown && mayRead && html`<${View} of="Detail" key=${user} api=${api} name=${shown} shares=${shares}
        known=${shown === names.top ? { dir: true } : tree.find(shown)} canWrite=${canWrite} denied=${failed} make=${make}
        mark=${tree.mark.bind(tree)} gone=${gone} other=${other} hidden=${tree.hidden} roots=${tree.rootsBelow(shown)} />`}
    </main>`;
}

// Choice is between the two APIs, where both have keys.
/** @param {{home: string}} props */
const Choice = ({ home }) => html`
  <div class="apis">
    <a href="#" aria-current=${home === '#'}>v2 keys</a>
    <a href="#v3" aria-current=${home === '#v3'}>v3 keys</a>
  </div>`;

// Tools are the buttons above the tree.
/** @param {Pick<DetailProps, 'api' | 'canWrite' | 'make'> & {tree: Tree, at: Place, failed(error: Failure): void}} props */
function Tools({ api, tree, at, canWrite, make, failed }) {
  const above = nearest(tree, at.key);
  /** @param {Targeted<HTMLInputElement>} event */
  function showHidden(event) {
    tree.hidden = event.target.checked;
    tree.reload().catch(failed);
  }
  return html`
    <div class="tools">
      ${canWrite && html`<button onClick=${() => make(false, above)}>New key</button>`}
      ${canWrite && api.makeDir && html`<button onClick=${() => make(true, above)}>New directory</button>`}
      ${tree.hidden !== undefined && !api.session.restricted && html`
        <label title="Names that begin with _"><input type="checkbox" checked=${tree.hidden} onChange=${showHidden} /> hidden</label>`}
    </div>`;
}

// nearest is the directory that a new key most likely belongs in.
/** @param {Tree} tree @param {string} [key] */
function nearest(tree, key) {
  if (!key) return tree.roots.find(({ kind }) => kind === 'dir')?.key ?? tree.names.top;
  return tree.find(key)?.dir ? key : tree.names.parent(key);
}
