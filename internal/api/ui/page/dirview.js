import { html, useState } from 'preact';
import { useOutcome } from './dialogs.js';
import { download } from './download.js';
import { RemoveAll } from './remove.js';

// DirView shows what can be done with a whole directory.
/** @param {DetailProps} props */
export function DirView({ api, name, canWrite, denied, gone, goUp }) {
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
  return html`
    <div class="buttons">
      ${canWrite && html`
        ${name !== api.names.top && html`<button onClick=${() => transfer('copy')}>Copy</button>`}
        <button onClick=${() => transfer('import')}>Import</button>`}
      <button onClick=${() => exportAll().catch(failed)}>Export</button>
      ${canWrite && name !== api.names.top && html`<button class="danger" onClick=${() => setAsked({ Form: RemoveAll })}>Remove</button>`}
    </div>
    <p role="status">${note || outcome?.text}</p>
    ${asked && html`<${asked.Form} api=${api} kind=${asked.kind} name=${name} report=${(/** @type {string} */ text) => report({ text })}
      close=${() => setAsked(null)} gone=${gone} done=${goUp} />`}`;
}
