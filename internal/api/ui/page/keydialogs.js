// The dialogs that rename a key and change its TTL. They are loaded on first use.
import { html, useState } from 'preact';
import { Dialog, TTLField } from './dialogs.js';
import { nameField } from './namefield.js';
import { explained } from './outcome.js';
import { despiteRenewals, useSeen } from './renewals.js';
import { none, surroundingsOf } from './surroundings.js';
import { left } from './text.js';

/** @typedef {{api: Api, edit: Editing & {node: Decoded}, close(): void}} Props */

// expiresElsewhere reports whether a shared key has a TTL or a lease that only the other API sees.
/** @param {Api} api @param {Decoded} node */
async function expiresElsewhere(api, node) {
  if (node.expiration || node.lease) return false;
  return (await surroundingsOf(api, node.key)).expiresInShare(api.names.asBytes(node.key));
}

// expiresWithDirectory reports whether a directory above a key has a TTL, as far as the user may know.
/** @param {Api} api @param {string} key */
async function expiresWithDirectory(api, key) {
  const { expiresAbove } = await surroundingsOf(api, key).catch(() => none);
  return expiresAbove(api.names.asBytes(key));
}

// effectOf says how a new name changes the life of a key, if it does.
/** @param {Api} api @param {string} from @param {string} to */
async function effectOf(api, from, to) {
  if (api.names.parent(from) === api.names.parent(to)) return '';
  if (await expiresWithDirectory(api, to)) return 'Under that name, the key expires with a directory that has a TTL.';
  return await expiresWithDirectory(api, from) ? 'Under that name, the key no longer expires with its directory.' : '';
}

// move reads the key again, because its TTL may have been renewed without an event.
/** @param {Api} api @param {string} from @param {string} to @param {AbortSignal} signal */
async function move(api, from, to, signal) {
  const node = await api.read(from);
  if (await expiresElsewhere(api, node)) {
    throw new Error('this shared key expires through the other API. Rename it there');
  }
  await despiteRenewals(api.read, node, (current) => api.rename(current, to, signal));
}

/** @param {Props} props */
export function Rename({ api, edit, close }) {
  const { proposed, help, keyOf } = nameField(api.names, edit.name);
  const [warnedOf, setWarnedOf] = useState(''); // the new name whose effect the user has been told
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function rename({ name }, signal) {
    const to = keyOf(name);
    if (!to || to === edit.name || to === api.names.top) throw new Error('Not renamed: give it a new name.');
    const effect = to !== warnedOf && await effectOf(api, edit.name, to);
    if (effect) {
      setWarnedOf(to);
      throw new Error(`${effect} Press Rename again to accept that.`);
    }
    await explained('renamed', move(api, edit.name, to, signal));
    return api.names.link(to);
  }
  return html`
    <${Dialog} title=${`Rename ${api.names.title(edit.name)}`} action="Rename" writes
      close=${close} submit=${rename} done=${location.replace.bind(location)}>
      <label>New name <input name="name" defaultValue=${proposed} spellcheck="false" autocomplete="off"
        required autofocus /></label>
      ${help}
      <p class="dim">The key keeps its value and its own ${api.version === 'v2' ? 'TTL' : 'lease'}.${' '}
        Its history stays under the old name.</p>
    <//>`;
}

/** @param {Props} props */
export function ChangeTTL({ api, edit, close }) {
  const ifAsSeen = useSeen(edit);
  const [seconds] = useState(left(edit.node) || '');
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function change({ ttl }, signal) {
    await explained('changed', ifAsSeen((current) => api.setTTL(current, ttl, signal)));
    await edit.read().catch(() => {}); // the watch tells the change too
    edit.set({ note: ttl ? 'The TTL was changed.' : 'The key has no TTL now.' });
  }
  return html`
    <${Dialog} title=${`TTL of ${api.names.title(edit.name)}`} action="Set" writes
      close=${close} submit=${change} done=${close}>
      <${TTLField} defaultValue=${seconds} autofocus />
      <p class="dim">In seconds from now. Leave it empty to make the key permanent.</p>
      ${edit.node.lease && html`<p>The key leaves its lease, so renewals of that lease no longer keep it alive.</p>`}
    <//>`;
}
