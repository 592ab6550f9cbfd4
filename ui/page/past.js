import { html, useEffect, useState } from 'preact';
import { removed } from './api.js';

/** @type {Record<string, string>} */
const changes = { set: 'set', create: 'created', update: 'changed', compareAndSwap: 'changed', expire: 'expired' };

// changeOf is what an event did to its key, in a word.
/** @param {Change} event */
export const changeOf = ({ action }) => changes[action] || 'removed';

// Past lists what the server still knows of a key, once somebody wants to see it.
/** @param {{api: Api, name: string, index: number, use: ((text: string) => void) | null}} props */
export function Past({ api, name, index, use }) {
  const [open, setOpen] = useState(false);
  const [events, setEvents] = useState(/** @type {Change[] | null} */ (null));
  const [wrong, setWrong] = useState('');
  useEffect(() => {
    if (open) api.history(name).then(setEvents, (error) => setWrong(error.message));
  }, [open, index]);
  /** @param {Targeted<HTMLDetailsElement>} event */
  const toggled = ({ target }) => setOpen(target.open);
  return html`
    <details onToggle=${toggled}>
      <summary>History</summary>
      ${wrong && html`<p class="bad">${wrong}</p>`}
      ${events?.length === 0 && html`<p>The server remembers no change of this key any more.</p>`}
      ${events && events.length > 0 && html`<table>
        <tr><th>${api.word}</th><th>change</th><th>value</th><th></th></tr>
        ${events.toReversed().slice(0, 100).map((event) => {
          const { text } = api.decode(event.node);
          return html`<tr key=${event.node.modifiedIndex}><td>${event.node.modifiedIndex}</td><td>${changeOf(event)}</td>
            <td class="value">${removed(event) ? '' : text === null ? 'not text' : text.slice(0, 200)}</td>
            <td>${use && text !== null && !removed(event) && html`<button onClick=${() => use(text)}>Edit this one</button>`}</td></tr>`;
        })}</table>`}
    </details>`;
}
