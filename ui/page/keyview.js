import { html, useEffect, useState } from 'preact';
import { codes, now } from './api.js';
import { download } from './download.js';
import { editingOf, toEditor } from './editing.js';
import { Conflict, Editor, Format } from './editor.js';
import { listen } from './live.js';
import { Past } from './past.js';
import { duration, hex, left, size as sizeOf } from './text.js';

const maxShown = 1 << 20; // bytes of a value that is shown; longer ones can be downloaded

// KeyView shows a key, and changes it if the page and the user may.
/** @param {DetailProps & {size: number}} props */
export function KeyView({ api, name, size, canWrite, denied, gone, mark }) {
  const [, render] = useState(0);
  const [e] = useState(() => editingOf(api, name));
  const large = size > maxShown * 1.4; // base64 takes a third more
  /** @param {Failure} error */
  const failed = (error) => (error.denied ? denied(error) : e.set({ note: error.message }));

  useEffect(() => {
    e.enter(() => render((n) => n + 1), denied, (dirty) => mark(name, dirty));
    if (e.dirty) e.again();
    else if (!large) api.read(name).then((node) => e.show(node), failed);
    const stop = listen((event) => e.told(event));
    return () => {
      stop();
      e.leave();
    };
  }, []);

  async function save() {
    const { bytes } = await api.read(name);
    download(new Blob([bytes]), api.names.base(name));
  }
  async function drop() {
    if (!e.node || !confirm(`Remove ${api.names.title(name)}?`)) return;
    try {
      await api.remove(e.node);
      e.set({ draft: e.text.shown });
      gone(name);
    } catch (error) {
      if (error.code === codes.compareFailed) e.set({ note: 'Not removed: somebody has changed it meanwhile.' });
      else failed(error);
    }
  }

  if (large || e.node && e.node.bytes.length > maxShown) {
    return html`<p>This value has more than 1 MB, too much to show.</p>
      <div class="buttons"><button onClick=${() => save().catch(failed)}>Download</button></div>`;
  }
  if (!e.node) return html`<p role="status">${e.note}</p>`;
  /** @param {string} text */
  const use = (text) => e.set({ draft: toEditor(text).shown });
  const writable = canWrite && e.allowed;
  return html`
    <${Facts} edit=${e} />
    ${e.node.text === null
      ? html`<p>This value is not text, so it cannot be edited here.</p><pre class="hex" tabindex="0">${hex(e.node.bytes)}</pre>`
      : html`<${Editor} edit=${e} writable=${writable} />`}
    ${e.theirs && html`<${Conflict} edit=${e} />`}
    <p role="status">${e.note}</p>
    <div class="buttons">
      ${writable && e.node.text !== null && !e.theirs && html`
        <button class="primary" disabled=${!e.dirty && !e.gone || e.saving} onClick=${() => e.save()}>Save</button>`}
      ${e.dirty && html`<button onClick=${() => e.set({ draft: e.text.shown })}>Undo</button>`}
      <${Format} edit=${e} writable=${writable} />
      <button onClick=${() => save().catch(failed)}>Download</button>
      ${writable && !e.gone && html`<button class="danger" onClick=${drop}>Remove</button>`}
    </div>
    <${Past} api=${api} name=${name} index=${e.node.modifiedIndex}
      use=${writable && e.node.text !== null ? use : null} />`;
}

const overdue = 2000; // ms that a key may still be there after its time

/** @param {{edit: Editing & {node: Decoded}}} props */
function Facts({ edit }) {
  const { node, draft, gone } = edit;
  const [at, setAt] = useState(now());
  useEffect(() => {
    const { expiration } = node;
    if (!expiration || gone) return undefined;
    const timer = setInterval(() => {
      setAt(now());
      if (now() - Date.parse(expiration) > overdue) edit.again();
    }, 1000);
    return () => clearInterval(timer);
  }, [node.expiration, gone]);
  const verdict = useVerdict(edit.name, node.text === null ? '' : draft);
  return html`
    <p class="dim">
      ${node.expiration && !gone && html`<strong class="ttl" title="Saving keeps this time.">expires in ${duration(left(node, at))}</strong> · `}
      ${node.lease && !gone && html`<${edit.api.Lease} id=${node.lease} edit=${edit} /> · `}
      ${sizeOf(node.bytes.length)} · changed at ${edit.api.word} ${node.modifiedIndex}, created at ${node.createdIndex}
      ${verdict && html` · <span class=${verdict.wrong ? 'bad' : ''}>${verdict.text}</span>`}
    </p>`;
}

// useVerdict says in which language a text is, and what is wrong with it.
/** @param {string} name @param {string} text */
function useVerdict(name, text) {
  const [verdict, setVerdict] = useState(/** @type {{wrong: string, text: string} | null} */ (null));
  useEffect(() => {
    let current = true;
    import('./syntax.js').then(async ({ check, language }) => {
      const kind = language(name, text);
      const wrong = kind && text.trim() && await check(kind, text);
      const label = kind.toUpperCase();
      if (current) setVerdict(kind ? { wrong, text: wrong ? `not valid ${label}: ${wrong}` : label } : null);
    });
    return () => { current = false; };
  }, [name, text]);
  return verdict;
}
