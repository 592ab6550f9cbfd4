import { html, useEffect, useReducer, useState } from 'preact';
import { codes } from './api.js';
import { DirView } from './dirview.js';
import { editingOf } from './editing.js';
import { Events } from './events.js';
import { KeyView } from './keyview.js';
import { Folded } from './later.js';
import { Listing, Roots } from './listing.js';
import { listen } from './live.js';
import { Matches } from './search.js';
import { Shared } from './shares.js';

/** @typedef {{name?: string, dir?: boolean, size?: number, at?: string, missing?: boolean, wrong?: string}} Found */

// Crumbs is a path whose parts lead to the directories above.
/** @param {{names: Names, name: string}} props */
const Crumbs = ({ names, name }) => names.crumbs(name).map(({ text, key }) => html`
  <a key=${key} href=${names.link(key)}><bdi>${text}</bdi></a><wbr />`);

/** @param {Found} found */
const kindOf = ({ name, dir, missing }) => name && (dir ? 'dir' : missing ? 'missing' : 'key');

const loadChanges = async () => (await import('./audit/changes.js')).Changes;

// Detail finds out what a key is, and shows it. known is what the tree knows of it. roots are set
// for a directory that only leads to the keys that the user may read.
/** @param {DetailProps & {known?: Entry, roots?: Entry[], shares: string[]}} props */
export function Detail({ name, known, roots, shares, ...rest }) {
  const { api, other, hidden } = rest;
  const [saves, saved] = useReducer((n) => n + 1, 0);
  const [found, setFound] = useState(/** @type {Found | null} */ (null));
  useEffect(() => {
    /** @type {Found | null} */
    let what = null;
    let ended = false;
    /** @param {Found} answer */
    const show = (answer) => {
      if (ended) return;
      if (answer.at) location.replace(api.names.link(answer.at));
      else setFound(what = { name, ...answer });
    };
    const ask = () => api.look(name).then(show, (error) => {
      const missing = error.code === codes.notFound;
      // Unsaved text outlives its key, whose view tells that it was removed.
      show(missing && editingOf(api, name).dirty ? { size: 0 } : { missing, wrong: error.message });
      if (error.denied && !ended) rest.denied(error);
    });
    if (known?.dir || roots) show({ dir: true });
    else ask();
    // A key that is missing may come to be, and one that was removed may come back as a directory.
    const stop = listen(({ node }) => {
      const changed = node.key === name && !!node.dir !== !!what?.dir;
      if (changed || what?.missing && (node.key + '/').startsWith(name + '/')) ask();
    });
    return () => {
      ended = true;
      stop();
    };
  }, [name]);
  const now = found?.name === name ? found : {};
  return html`
    <section class="detail" aria-label="Key">
      <h2>${name === api.names.top ? (roots ? 'Your keys' : 'All keys') : html`<${Crumbs} names=${api.names} name=${name} />`}</h2>
      <${Shared} api=${api} name=${name} shares=${shares} />
      ${roots && html`<${Roots} api=${api} name=${name} nodes=${roots} />`}
      ${now.dir && !roots && html`<${DirView} key=${name} name=${name} ...${rest} />`}
      ${now.dir && !roots && html`<${Listing} key=${'in ' + name} api=${api} name=${name} hidden=${hidden} />`}
      ${now.size !== undefined && html`<${KeyView} key=${name} name=${name} size=${now.size} saved=${saved} ...${rest} />`}
      ${now.missing && html`
        <p role="status">There is no such key${other && ` in ${api.version}`}. It shows here as soon as there is one.</p>`}
      ${now.missing && rest.canWrite && html`
        <div class="buttons">
          <button onClick=${() => rest.make(false, api.names.parent(name), name)}>Create it</button>
        </div>`}
      ${now.missing && html`
        <${Matches} key=${'like ' + name} api=${api} other=${other} text=${api.names.title(name)} hidden=${hidden} />`}
      ${now.wrong && !now.missing && html`<p class="bad" role="status">${now.wrong}</p>`}
      <${Folded} key="changes" summary="History" load=${loadChanges}
        api=${api} name=${name} kind=${kindOf(now)} saves=${saves} canWrite=${rest.canWrite} />
      ${now.dir && html`<${Events} key=${'events ' + name} api=${api} name=${name} />`}
    </section>`;
}
