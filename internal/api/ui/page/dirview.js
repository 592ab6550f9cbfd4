import { html, useState } from 'preact';
import { mayChange } from './api.js';
import { useOutcome } from './dialogs.js';
import { download } from './download.js';
import { RemoveAll } from './remove.js';

// DirView shows what can be done with a whole directory, or at a missing name. An import there
// makes a directory, and goes on.
/** @param {DetailProps & {missing?: boolean}} props */
export function DirView({ api, name, missing, canWrite, denied, make, gone, goUp }) {
  const [outcome, report] = useOutcome(api.names.title(name) || 'All keys');
  const [note, setNote] = useState('');
  const [asked, setAsked] = useState(/** @type {{Form: Function, kind?: string} | null} */ (null)); // the open dialog
  /** @param {Failure} error */
  const failed = (error) => (error.denied ? denied(error) : setNote(error.message));
  async function exportAll() {
    report(null);
    setNote('Exporting…');
    const file = await (await api.loadBulk()).exportOf(name).finally(() => setNote(''));
    download(file.blob, (api.names.title(name).split('/').findLast(Boolean) ?? 'keys') + '.json');
    setNote(file.note);
  }
  /** @param {string} kind */
  function transfer(kind) {
    report(null);
    setNote('');
    import('./transfer.js').then(({ Transfer }) => setAsked({ Form: Transfer, kind }), failed);
  }
  const importButton = html`<button key="import" onClick=${() => transfer('import')}>Import</button>`;
  const [writable, isTop] = [canWrite && mayChange(api, name), name === api.names.top];
  const buttons = missing ? writable && html`
    <button key="create" onClick=${() => make(false, api.names.parent(name), name)}>Create it</button>
    ${api.makeDir && importButton}` : html`
    ${canWrite && !isTop && html`<button onClick=${() => transfer('copy')}>Copy</button>`}
    ${writable && importButton}
    <button onClick=${() => exportAll().catch(failed)}>Export</button>
    ${writable && !isTop && html`<button class="danger" onClick=${() => setAsked({ Form: RemoveAll })}>Remove</button>`}`;
  return html`
    ${buttons && html`<div class="buttons">${buttons}</div>`}
    <p role="status">${note || outcome?.text}</p>
    ${asked && html`<${asked.Form} api=${api} kind=${asked.kind} name=${name} report=${(/** @type {string} */ text) => report({ text })}
      close=${() => setAsked(null)} gone=${gone} done=${goUp} />`}`;
}
