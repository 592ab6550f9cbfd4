import { html, useEffect, useLayoutEffect, useState } from 'preact';
import { mayChange } from './api.js';
import { download } from './download.js';
import { editingOf } from './editing.js';
import { Conflict, Editor, Format } from './editor.js';
import { Later } from './later.js';
import { Countdown } from './listing.js';
import { useCurrent } from './live.js';
import { RemoveKey } from './remove.js';
import { hex, maxShown, size as sizeOf } from './text.js';

/** @typedef {'Rename' | 'ChangeTTL' | 'RemoveKey'} Question */

export const refreshPoll = 2000; // ms between two reads of an open v2 key

export const isLarge = (size = 0) => size > maxShown;

// KeyView shows a key, and changes it if the page and the user may.
/** @param {DetailProps & {size: number, expiration?: string, saved(): void}} props */
export function KeyView({ api, tree, name, size, expiration, canWrite, denied, gone, goUp, saved }) {
  const [, render] = useState(0);
  const [e] = useState(() => editingOf(api, name));
  const [asking, setAsking] = useState(/** @type {Question | null} */ (null));
  const large = isLarge(size);
  /** @param {Failure} error */
  const failed = (error) => (error.denied ? denied(error) : e.set({ note: error.message }));

  useLayoutEffect(() => e.enter(() => render((n) => n + 1), denied), []);
  useLayoutEffect(() => e.distrust(), [tree]);
  // An event brings the new value, so it needs no read. v2 can renew or add a TTL without an event.
  const polls = api.version === 'v2';
  const read = async () => large || (polls ? e.poll() : e.read());
  const source = { read, concerns: () => false, pause: () => (polls ? refreshPoll : 0), denied };
  const { error } = useCurrent(source, [tree, tree.begun, large]);
  useEffect(() => { if (e.saves) saved(); }, [e.saves]);

  async function save() {
    const { bytes } = await api.read(name);
    download(new Blob([bytes]), api.names.base(name));
  }
  // ask opens a dialog. A large value is read only now, and Set TTL proposes the time that is left now.
  /** @param {Question} question */
  function ask(question) {
    if (large || (polls && question === 'ChangeTTL')) e.read().then(() => e.node && setAsking(question), failed);
    else setAsking(question);
  }
  function removed() {
    e.discard();
    goUp();
  }

  const writable = canWrite && mayChange(api, name);
  const actions = html`
    <button onClick=${() => save().catch(failed)}>Download</button>
    ${writable && !e.gone && html`
      <button disabled=${e.dirty} onClick=${() => ask('Rename')}>Rename</button>
      <button onClick=${() => ask('ChangeTTL')}>Set TTL</button>
      <button class="danger" onClick=${() => ask('RemoveKey')}>Remove</button>`}`;
  const close = () => setAsking(null);
  const dialog = asking === 'RemoveKey'
    ? html`<${RemoveKey} api=${api} name=${name} edit=${e} close=${close} gone=${gone} done=${removed} />`
    : asking && html`<${Later} key=${asking} load=${async () => (await import('./keydialogs.js'))[asking]}
      api=${api} edit=${e} close=${close} />`;

  if (large || isLarge(e.base.bytes.length)) {
    const node = large || !e.node ? { key: name, expiration } : e.node;
    return html`
      <p class="dim">
        ${node.expiration && html`<strong class="ttl">expires in <${Countdown} node=${node} /></strong> · `}
        ${e.node?.lease && html`<${api.Lease} key=${e.node.lease} id=${e.node.lease} /> · `}
        ${sizeOf(large ? size : e.node?.bytes.length ?? 0)}</p>
      <p>This value has more than 1 MB, too much to show.</p>
      <p role="status">${e.note}</p>
      <div class="buttons">${actions}</div>${dialog}`;
  }
  if (!e.node) return html`<p role="status">${error?.message ?? e.note}</p>`;
  return html`
    ${error && html`<p class="bad" role="status">This value may be out of date: ${error.message}</p>`}
    <${Facts} edit=${e} />
    ${e.base.text === null
      ? html`<p>This value is not text, so it cannot be edited here.</p><pre class="hex" tabindex="0">${hex(e.node.bytes)}</pre>`
      : html`<${Editor} edit=${e} writable=${writable} />`}
    ${e.conflict && html`<${Conflict} edit=${e} />`}
    ${canWrite && !writable && html`<p class="dim">Your roles do not let you change this key.</p>`}
    <p role="status" class=${e.note && e.doubts.size ? 'note' : ''}>${e.saving ? 'Saving…' : e.note}</p>
    <div class="buttons">
      ${writable && e.base.text !== null && !e.conflict && html`
        <button class=${e.dirty || e.gone ? 'primary' : ''} disabled=${!e.dirty && !e.gone && !e.indented || e.saving}
          onClick=${() => e.save()}>Save</button>`}
      ${e.dirty && html`<button onClick=${() => e.discard()}>Discard</button>`}
      <${Format} edit=${e} />
      ${actions}
    </div>
    ${dialog}`;
}

/** @param {{edit: Editing & {node: Decoded}}} props */
function Facts({ edit }) {
  const { node, draft, gone } = edit;
  const { answer: verdict } = useCurrent({ read: () => verdictOn(edit.name, draft) }, [edit.name, draft]);
  return html`
    <p class="dim">
      ${node.expiration && !gone && html`<strong class="ttl" title="Saving keeps this time.">expires in <${Countdown} node=${node} /></strong> · `}
      ${node.lease && !gone && html`<${edit.api.Lease} key=${node.lease} id=${node.lease} edit=${edit} /> · `}
      ${sizeOf(node.bytes.length)} · changed at ${edit.api.word} ${node.modifiedIndex}, created at ${node.createdIndex}
      ${verdict && html` · <span class=${verdict.wrong ? 'bad' : ''}>${verdict.text}</span>`}
      ${edit.indented && verdict && ', shown indented'}
    </p>`;
}

// verdictOn says in which language a text is, and what is wrong with it.
/** @param {string} name @param {string} text */
async function verdictOn(name, text) {
  const { check, language } = await import('./syntax.js');
  const kind = language(name, text);
  const wrong = kind && text.trim() && await check(kind, text);
  const label = kind.toUpperCase();
  return kind ? { wrong, text: wrong ? `not valid ${label}: ${wrong}` : label } : null;
}
