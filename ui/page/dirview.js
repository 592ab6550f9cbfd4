import { html, useEffect, useState } from 'preact';
import { removed } from './api.js';
import { download } from './download.js';
import { listen } from './live.js';
import { changeOf } from './past.js';
import { duration } from './text.js';
import { drawDelay } from './tree.js';

const maxEvents = 100;

// DirView shows what can be done with a whole directory.
/** @param {DetailProps} props */
export function DirView({ api, name, canWrite, denied, gone }) {
  const [note, setNote] = useState('');
  const [asked, setAsked] = useState(/** @type {{Form: Function, kind?: string} | null} */ (null)); // the open dialog
  /** @param {Failure} error */
  const failed = (error) => (error.denied ? denied(error) : setNote(error.message));
  async function drop() {
    if (api.RemoveAll) return setAsked({ Form: api.RemoveAll });
    if (!confirm(`Remove ${name} and everything in it?`)) return;
    await api.remove({ key: name, dir: true });
    gone(name);
  }
  async function exportAll() {
    setNote('Exporting…');
    const file = await (await api.loadBulk()).exportOf(name).finally(() => setNote(''));
    download(file.blob, (api.names.title(name).split('/').findLast(Boolean) ?? 'keys') + '.json');
    setNote(file.note);
  }
  /** @param {string} kind */
  function transfer(kind) {
    setNote('');
    import('./transfer.js').then(({ Transfer }) => setAsked({ Form: Transfer, kind }), failed);
  }
  return html`
    <div class="buttons">
      ${canWrite && html`
        ${name !== api.names.top && html`<button onClick=${() => transfer('copy')}>Copy</button>`}
        <button onClick=${() => transfer('import')}>Import</button>`}
      <button onClick=${() => exportAll().catch(failed)}>Export</button>
      ${canWrite && name !== api.names.top && html`<button class="danger" onClick=${() => drop().catch(failed)}>Remove</button>`}
    </div>
    <p role="status">${note}</p>
    ${asked && html`<${asked.Form} api=${api} kind=${asked.kind} name=${name} report=${setNote}
      close=${() => setAsked(null)} done=${() => gone(name)} />`}`;
}

// Events lists the changes below a directory, the last one first: those that the server remembers, and
// then each as it happens.
/** @param {{api: Api, name: string}} props */
export function Events({ api, name }) {
  const [events, setEvents] = useState(/** @type {Change[]} */ ([]));
  const [wrong, setWrong] = useState('');
  useEffect(() => {
    let ended = false;
    /** @param {Change} event */
    const idOf = ({ node }) => `${node.modifiedIndex} ${node.key}`;
    /** @param {Change[]} more */
    const add = (more) => ended || setEvents((old) => {
      const all = new Map(old.map((event) => [idOf(event), event]));
      // What was seen as it happened stays so when the server tells it again.
      for (const event of more) if (event.seen || !all.has(idOf(event))) all.set(idOf(event), event);
      return [...all.values()].sort((a, b) => b.node.modifiedIndex - a.node.modifiedIndex).slice(0, maxEvents);
    });
    /** @type {Change[]} */
    const waiting = [];
    const stop = listen((event) => {
      if (!api.names.isBelow(event.node.key, name)) return;
      if (!waiting.length) setTimeout(() => add(waiting.splice(0).slice(-maxEvents)), drawDelay);
      waiting.push({ ...event, seen: new Date() });
    });
    api.history(name, true).then((all) => add(all.slice(-maxEvents)), (error) => setWrong(error.message));
    return () => {
      ended = true;
      stop();
    };
  }, [name]);
  return html`
    <h3>What happens here</h3>
    ${wrong && html`<p class="bad">${wrong}</p>`}
    ${!events.length && html`<p class="dim">Nothing yet. Changes show here at once.</p>`}
    ${events.length > 0 && html`<table aria-live="polite">
      <tr><th>key</th><th>change</th><th>value</th><th>seen</th></tr>
      ${events.map((event) => html`<${Event} key=${event.node.modifiedIndex + event.node.key} api=${api} dir=${name} event=${event} />`)}
    </table>`}`;
}

/** @param {{api: Api, dir: string, event: Change}} props */
function Event({ api, dir, event }) {
  const { node, seen } = event;
  const gone = removed(event);
  const { text } = api.decode(node);
  const life = node.ttl ? ` for ${duration(node.ttl)}` : node.lease && ' with a lease';
  return html`<tr class=${seen ? 'new' : ''}>
    <td><a href=${api.names.link(node.key)}><bdi>${api.names.within(node.key, dir)}</bdi></a></td>
    <td class=${gone ? 'bad' : ''}>${changeOf(event)}${!gone && life}</td>
    <td class="value">${gone || node.dir ? '' : text === null ? 'not text' : text.slice(0, 200)}</td>
    <td class="time">${seen ? seen.toLocaleTimeString() : html`<span class="dim">earlier</span>`}</td></tr>`;
}
