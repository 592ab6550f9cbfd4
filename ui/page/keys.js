import { html, useEffect, useLayoutEffect, useReducer, useState } from 'preact';
import { TreeView } from './treeview.js';
import { View, show } from './view.js';

/** @typedef {{sign?: string, dir?: boolean, within?: string, missing?: string}} Asking the open dialog */

// Keys is the page for the keys of one API: their tree, what is at the place that the address says, and the dialogs. It calls
// begun(empty) when the first keys are there.
/** @param {KeysProps} props */
export function Keys({ api, other, at, cluster, looked, canWrite, v3, begun }) {
  const [, changed] = useReducer((n) => n + 1, 0);
  // The first keys are on their way while the page is rendered.
  const [tree, setTree] = useState(() => new api.Tree(api.session.roots, changed).ask(at.key));
  const [live, setLive] = useState('');
  const [asking, setAsking] = useState(/** @type {Asking | null} */ (null));
  const [note, setNote] = useState('');
  const [removal, setRemoval] = useState(/** @type {Removal | null} */ (null));
  const [shares, setShares] = useState(/** @type {string[]} */ ([]));
  const { names, session: { user } } = api;
  /** @param {string} key */
  const go = (key) => { location.hash = names.link(key); };

  /** @param {Failure} error */
  const failed = (error) => {
    if (!error.denied) return setNote(error.message);
    const known = error.stranger ? 'The server does not know you any more.' : `${user} may not read that.`;
    setAsking({ sign: user ? known : 'This server wants to know who you are.' });
  };
  const reveal = () => at.key && at.key !== names.top && tree.reveal(at.key).catch((e) => e.code === api.codes.notFound || failed(e));

  // begin shows a tree, and follows what changes in it.
  /** @param {Tree} next */
  async function begin(next) {
    await next.begin(at.key).finally(show);
    begun(!next.rows().length);
    setTree(next);
    setNote('');
  }
  useLayoutEffect(() => { // which does not wait for the browser to draw the page without keys
    let timer = 0;
    const first = () => begin(tree).catch((error) => {
      failed(error);
      if (!error.denied) timer = setTimeout(first, 2000); // the server is starting, or away
    });
    first();
    return () => clearTimeout(timer);
  }, []);
  useEffect(() => setNote(''), [at.key]);
  useEffect(() => {
    if (tree.begun) reveal();
  }, [tree, tree.begun, at.key]);
  const atStart = !at.cluster && !at.search && !at.key;
  const shown = atStart && tree.begun ? names.top : at.key;
  const title = at.cluster ? 'Cluster' : at.search || at.key && names.title(at.key);
  useEffect(() => { document.title = title ? `${title} – Pando` : 'Pando'; }, [title]);

  /** @param {string} name @param {string} password @param {string[]} roots */
  async function enter(name, password, roots) {
    let undo;
    try {
      undo = await api.signIn(name, password);
      await begin(new api.Tree(roots, changed));
    } catch (error) {
      undo?.();
      if (!error.denied) throw error;
      const who = name ? `Wrong name or password, or ${name}` : 'Without a name you';
      throw new Error(roots.length ? `${who} may not read ${roots.map(names.title).join(', ')}.`
        : `${who} may not read everything. Then say below which directories.`);
    }
    Object.assign(api.session, { user: name, roots });
    setAsking(null);
  }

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
    ${tree.begun && html`
      <${View} of="Follow" api=${api} tree=${tree} lost=${cluster.lost} state=${setLive} denied=${failed} />`}
    <${View} of="Look" closely=${!!at.cluster || asking?.sign === ''} cluster=${cluster} looked=${looked} />
    <${View} of="ListShares" key=${'shares of ' + user} api=${api} now=${cluster.now} found=${setShares} />
    <${View} of="Header" instead=${html`<header />`} api=${api} cluster=${cluster} live=${live} canWrite=${canWrite}
      at=${at} signIn=${() => setAsking({ sign: '' })} />
    ${note && (tree.begun || !at.cluster) && html`<p class="note" role="alert">${note} <button onClick=${() => setNote('')}>Close</button></p>`}
    ${removal && html`<${View} of="Removed" key=${removal.index} api=${api} ...${removal} close=${() => setRemoval(null)} />`}
    ${asking?.sign !== undefined && html`
      <${View} of="SignIn" api=${api} now=${cluster.now} why=${asking.sign} close=${close} done=${enter} />`}
    ${asking?.within !== undefined && html`<${View} of="NewKey" api=${api} ...${asking} close=${close} done=${created} />`}
    <main class=${at.cluster ? 'alone' : isDir ? 'dir' : atStart ? '' : 'chosen'}>
      <nav aria-label="Tree">
        ${v3 === 'used' && html`<${Choice} home=${names.home} />`}
        <${Tools} api=${api} tree=${tree} at=${at} canWrite=${canWrite} make=${make} failed=${failed} />
        <${TreeView} tree=${tree} shares=${shares} selected=${at.key} select=${go} open=${open} />
        ${v3 === 'unused' && html`<a class="foot" href="#v3">Keys of the v3 API</a>`}
      </nav>
      ${at.cluster && html`<${View} of="ClusterView" cluster=${cluster} api=${api} shares=${shares} />`}
      ${at.search && html`<${View} of="Search" api=${api} other=${other} text=${at.search} values=${at.values} hidden=${tree.hidden} />`}
      ${shown && html`<${View} of="Detail" key=${user} api=${api} name=${shown} shares=${shares}
        known=${shown === names.top ? { dir: true } : tree.find(shown)} canWrite=${canWrite} denied=${failed} make=${make}
        mark=${tree.mark.bind(tree)} gone=${gone} other=${other} hidden=${tree.hidden} />`}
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
      ${tree.hidden !== undefined && html`
        <label title="Names that begin with _"><input type="checkbox" checked=${tree.hidden} onChange=${showHidden} /> hidden</label>`}
    </div>`;
}

// nearest is the directory that a new key most likely belongs in.
/** @param {Tree} tree @param {string} [key] */
function nearest(tree, key) {
  if (!key) return tree.roots[0] || tree.names.top;
  return tree.find(key)?.dir ? key : tree.names.parent(key);
}
