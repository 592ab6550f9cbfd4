// The dialogs that rename a key and change its TTL. They are loaded on first use.
import { html, useState } from 'preact';
import { Dialog } from './dialogs.js';
import { nameField } from './namefield.js';
import { explained } from './outcome.js';
import { surroundingsOf } from './surroundings.js';
import { left } from './text.js';

/** @typedef {{api: Api, edit: Editing & {node: Decoded}, close(): void}} Props */

// expiresElsewhere reports whether a shared key has a TTL or a lease that only the other API sees.
/** @param {Api} api @param {Decoded} node */
async function expiresElsewhere(api, node) {
  if (node.expiration || node.lease) return false;
  return (await surroundingsOf(api, node.key)).expiresInShare(api.names.asBytes(node.key));
}

// move reads the key again, because its TTL may have been renewed without an event.
/** @param {Api} api @param {string} from @param {string} to @param {AbortSignal} signal */
async function move(api, from, to, signal) {
  if (!to || to === from || to === api.names.top) throw new Error('give it a new name');
  const node = await api.read(from);
  if (await expiresElsewhere(api, node)) {
    throw new Error('this shared key expires through the other API. Rename it there');
  }
  await api.rename(node, to, signal);
}

/** @param {Props} props */
export function Rename({ api, edit, close }) {
  const { proposed, help, keyOf } = nameField(api.names, edit.name);
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function rename({ name }, signal) {
    const to = keyOf(name);
    await explained('renamed', move(api, edit.name, to, signal));
    return api.names.link(to);
  }
  return html`
    <${Dialog} title=${`Rename ${api.names.title(edit.name)}`} action="Rename" writes
      close=${close} submit=${rename} done=${location.replace.bind(location)}>
      <label>New name <input name="name" defaultValue=${proposed} spellcheck="false" autocomplete="off"
        required autofocus /></label>
      ${help}
      <p class="dim">The key keeps its value and its ${api.version === 'v2' ? 'TTL' : 'lease'}.${' '}
        Its history stays under the old name.</p>
    <//>`;
}

// ChangeTTL changes a key only if it has the text that it had when the dialog was opened.
/** @param {Props} props */
export function ChangeTTL({ api, edit, close }) {
  const [seen] = useState(edit.node);
  const [seconds] = useState(left(seen) || '');
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function change({ ttl }, signal) {
    const node = await api.read(edit.name);
    await explained('changed', api.setTTL(node.text === seen.text ? node : seen, ttl, signal));
    await edit.again();
    edit.set({ note: ttl ? 'The TTL was changed.' : 'The key has no TTL now.' });
  }
  return html`
    <${Dialog} title=${`TTL of ${api.names.title(edit.name)}`} action="Set" writes
      close=${close} submit=${change} done=${close}>
      <label>Expires after <input name="ttl" type="number" min="1" placeholder="never"
        defaultValue=${seconds} autofocus /></label>
      <p class="dim">In seconds from now. Leave it empty to make the key permanent.</p>
      ${seen.lease && html`<p>The key leaves its lease, so renewals of that lease no longer keep it alive.</p>`}
    <//>`;
}
