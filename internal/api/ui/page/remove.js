// The questions before a removal, and the line after it.
import { html, useEffect, useRef, useState } from 'preact';
import { Dialog, useOutcome } from './dialogs.js';
import { Later } from './later.js';
import { mayPass, useCurrent } from './live.js';
import { explained } from './outcome.js';
import { useSeen } from './renewals.js';
import { keyCount } from './text.js';

/** @typedef {{api: Api, name: string, close(): void, done(): void, gone: DetailProps['gone']}} Props */

// expiresUnseen reports whether a key expires with its directory, or through the other API.
/** @param {Api} api @param {string} name */
async function expiresUnseen(api, name) {
  const { expiresAbove, expiresInShare } = await (await import('./surroundings.js')).surroundingsOf(api, name);
  const key = api.names.asBytes(name);
  return expiresAbove(key) || expiresInShare(key);
}

/** @param {Props & {edit: Editing & {node: Decoded}}} props */
export function RemoveKey({ api, name, edit, close, done, gone }) {
  const ifAsSeen = useSeen(edit);
  const { answer } = useCurrent({ read: () => expiresUnseen(api, name) }, []);
  const expires = !!(edit.node.expiration || edit.node.lease || answer);
  /** @param {Fields} _ @param {AbortSignal} signal */
  async function remove(_, signal) {
    gone({ name, expires, index: await explained('removed', ifAsSeen((current) => api.remove(current, signal))) });
  }
  return html`
    <${Dialog} title=${`Remove ${api.names.title(name)}?`} action="Remove" writes
      close=${close} submit=${remove} done=${done}>
      ${expires && html`<p>This key expires, so an undo does not bring it back.</p>`}
    <//>`;
}

// RemoveAll removes a directory once the user has entered the number of its keys.
/** @param {Props} props */
export function RemoveAll({ api, name, close, done, gone }) {
  const [found, setFound] = useState(/** @type {Counted | null} */ (null));
  const [wrong, setWrong] = useState('');
  const { answer: life } = useCurrent({ read: async () => api.expiryOf?.(name, true) }, []);
  const count = () => api.count(name).then(setFound);
  useEffect(() => { count().catch((error) => setWrong(error.message)); }, []);
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function remove({ typed }, signal) {
    if (!found) throw new Error('The keys are not counted yet.');
    if (typed.replace(/[ ,.]/g, '') !== String(found.keys)) throw new Error(`Enter ${found.keys} to remove them.`);
    const result = await explained('removed', api.removeAll(name, found, signal));
    if (result) return gone({ name, ...result, expires: !!(life?.expiration || life?.above) });
    await count();
    throw new Error('Nothing was removed: there are new keys. Look at the number again.');
  }
  return html`
    <${Dialog} title=${`Remove ${api.names.title(name)}?`} action="Remove" writes
      close=${close} submit=${remove} done=${done}>
      <p role="status" class=${wrong && 'bad'}>
        ${found ? html`This removes <strong>${keyCount(found.keys)}</strong>.` : wrong || 'Counting…'}
        ${found?.lacksHidden && ' It also removes any names that begin with _, which only root can count or bring back.'}</p>
      <label>Number of keys, to confirm <input name="typed" inputmode="numeric" autocomplete="off" required autofocus /></label>
      <p class="dim">An undo does not bring back keys with a TTL or a lease, or in a directory with a TTL.</p>
    <//>`;
}

const loadUndo = async () => (await import('./undo/dialog.js')).UndoRemoval;

// useEndWithItsData calls end if the server's history lacks a removal after a gap in the watch. The server
// has then lost its data or gone back to a backup, and an undo would change keys that the user has never seen.
/** @param {Api} api @param {Removal} removal @param {() => void} end */
function useEndWithItsData(api, removal, end) {
  const reads = useRef(0);
  /** @param {AbortSignal} signal */
  const read = async (signal) => !reads.current++ || (await import('./undo/dialog.js')).wasRemoved(api, removal, signal);
  const { answer, error } = useCurrent({ read, concerns: () => false }, []);
  const over = error ? !mayPass(error) : answer === false;
  useEffect(() => { if (over) end(); }, [over]);
}

// Removed says what was removed, and offers to undo that.
/** @param {Removal & {api: Api, close(): void}} props */
export function Removed({ api, name, keys, index, expires, close }) {
  const [asking, setAsking] = useState(false);
  /** @type {Kept<import('./undo/dialog.js').Outcome>} */
  const [outcome, setOutcome] = useOutcome('Undo');
  useEndWithItsData(api, { name, index }, close);
  const title = html`<bdi>${api.names.title(name)}</bdi>`;
  return html`
    <div class="note buttons" role="group" aria-label="Removal">
      <p role="status">${outcome ? html`Undo of ${title}: ${outcome.text}`
        : html`Removed ${title}${keys !== undefined && ', ' + keyCount(keys)}`}</p>
      ${!expires && !outcome?.complete && html`<button onClick=${() => setAsking(true)}>Undo</button>`}
      <button onClick=${close}>Close</button>
    </div>
    ${asking && html`
      <${Later} load=${loadUndo} api=${api} name=${name} before=${index} close=${() => setAsking(false)} report=${setOutcome} />`}`;
}
