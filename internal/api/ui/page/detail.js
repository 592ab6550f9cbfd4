import { html, useLayoutEffect, useReducer } from 'preact';
import { isAbsent, removed } from './api.js';
import { DirView } from './dirview.js';
import { editingOf } from './editing.js';
import { Events } from './events.js';
import { KeyView, isLarge, refreshPoll } from './keyview.js';
import { Folded } from './later.js';
import { Countdown, Listing, Roots } from './listing.js';
import { useCurrent } from './live.js';
import { Matches } from './search.js';
import { Shared } from './shares.js';
import { renewalPause } from './text.js';

/** @typedef {{name?: string, dir?: boolean, size?: number, expiration?: string, at?: string, missing?: boolean}} Found */

// Crumbs is a path whose parts lead to the directories above.
/** @param {{names: Names, name: string}} props */
const Crumbs = ({ names, name }) => names.crumbs(name).map(({ text, key }) => html`
  <a key=${key} href=${names.link(key)}><bdi>${text}</bdi></a><wbr />`);

/** @param {Found} found */
const kindOf = ({ name, dir, missing }) => name && (dir ? 'dir' : missing ? 'missing' : 'key');

const loadChanges = async () => (await import('./audit/changes.js')).Changes;

// natureOf finds out whether a name is a key, a directory or missing.
/** @type {(props: DetailProps) => Source<Found>} */
function natureOf({ api, tree, name, denied }) {
  let kind = ''; // according to the last read or event
  /** @type {(last?: Found) => Promise<Found>} */
  async function look(last) {
    /** @type {Found} */
    const found = name === api.names.top || tree.find(name)?.dir || tree.rootsBelow(name) ? { dir: true }
      : await api.look(name).catch((error) => (isAbsent(error) ? { missing: true } : Promise.reject(error)));
    kind = kindOf({ ...found, name }) ?? '';
    if (!found.missing && !found.at) return found;
    // An open view and unsaved text outlive their key. The view says that it was removed.
    if (editingOf(api, name).node) return { size: 0 };
    return last?.name === name && last.dir ? last : found;
  }
  /** @type {(event: Change, found?: Found) => boolean} */
  function concerns(event, found) {
    const { key, dir } = event.node;
    const before = kind;
    if (removed(event)) kind = api.names.endsWith(name, key) ? 'missing' : kind;
    else if (key === name) kind = dir ? 'dir' : 'key';
    else if (kind !== 'key' && key.startsWith(name + '/')) kind = 'dir';
    return kind !== before || (key === name && isLarge(found?.size));
  }
  /** @param {Found} found KeyView does not read a large value, and so does not see its renewals */
  const pause = (found) => (isLarge(found.size) ? refreshPoll : 0);
  return { read: async (_, last) => ({ ...await look(last), name }), concerns, pause, denied };
}

// Expiry says so if a directory has a TTL, or if a name lies in such a directory.
/** @param {{api: Required<Api>, tree: Tree, name: string, dir: boolean}} props */
function Expiry({ api, tree, name, dir }) {
  const { answer } = useCurrent({
    read: () => api.expiryOf(name, dir).catch((error) => (isAbsent(error) ? null : Promise.reject(error))),
    concerns: (event) => (!!event.node.dir || removed(event)) && api.names.endsWith(name, event.node.key),
    pause: (found) => renewalPause({ key: name, ...found }),
  }, [tree, tree.begun]);
  return html`
    ${answer?.expiration && html`<p>This directory expires in <strong><${Countdown} node=${answer} /></strong>, with all its keys.</p>`}
    ${answer?.above && html`<p>This ${dir ? 'directory' : 'key'} expires with a directory above it, which has a TTL.</p>`}`;
}

// Detail shows a key or a directory. reveal opens the way to it in the tree. foundDir gets the name if
// it is a directory, which the tree does not know of a hidden one.
/** @param {DetailProps & {shares: string[], reveal(): Promise<void>, showHidden(): void, foundDir(name?: string): void}} props */
export function Detail({ shares, reveal, showHidden, foundDir, ...rest }) {
  const { api, other, name, denied, tree, tree: { hidden } } = rest;
  const roots = tree.rootsBelow(name); // of a directory that only leads to the keys that the user may read
  const [saves, saved] = useReducer((n) => n + 1, 0);
  const { answer, error } = useCurrent(natureOf(rest), [name, tree, tree.begun]);
  useCurrent({ read: reveal, denied }, [name, tree]);
  const now = answer?.name === name ? answer : {};
  const mayExpire = api.expiryOf && now.name && !now.missing && !roots && name !== api.names.top;
  useLayoutEffect(() => { if (now.at) location.replace(api.names.link(now.at)); }, [now.at]);
  useLayoutEffect(() => foundDir(now.dir ? name : undefined), [now.dir, name]);
  return html`
    <section class="detail" aria-label="Key">
      <h1>${name === api.names.top ? (roots ? 'Your keys' : 'All keys') : html`<${Crumbs} names=${api.names} name=${name} />`}</h1>
      <${Shared} api=${api} name=${name} shares=${shares} />
      ${mayExpire && html`<${Expiry} key=${'expiry ' + kindOf(now) + name} api=${api} tree=${tree} name=${name} dir=${!!now.dir} />`}
      ${roots && html`<${Roots} api=${api} name=${name} nodes=${roots} />`}
      ${now.size !== undefined && html`<${KeyView} key=${name} size=${now.size} expiration=${now.expiration} saved=${saved} ...${rest} />`}
      ${now.missing && html`
        <p role="status">There is no such key${other && ` in ${api.version}`}. It shows here as soon as there is one.</p>`}
      ${(now.missing || (now.dir && !roots)) && html`<${DirView} key=${name} missing=${now.missing} ...${rest} />`}
      ${now.dir && !roots && html`<${Listing} key=${'in ' + name} api=${api} name=${name} tree=${tree} showHidden=${showHidden} />`}
      ${now.missing && html`
        <${Matches} key=${'like ' + name} api=${api} other=${other} text=${api.names.typed(name)} hidden=${hidden}
          showHidden=${showHidden} />`}
      ${error && html`<p class="bad" role="status">${error.message}</p>`}
      <${Folded} key="changes" summary="History" load=${loadChanges}
        api=${api} name=${name} kind=${kindOf(now)} saves=${saves} canWrite=${rest.canWrite} gone=${rest.gone} />
      ${now.dir && tree.begun && html`<${Events} key=${'events ' + name} api=${api} name=${name} />`}
    </section>`;
}
