import { html, useEffect, useMemo, useRef } from 'preact';
import { diff } from './diff.js';
import { useCurrent } from './live.js';
import { merge } from './merge.js';
import { pretty } from './text.js';

const maxCopied = 64 << 10; // characters: a longer text takes too long to lay out twice

// useColours returns the pieces of a text that is in a known language, else null.
/** @param {string} name @param {string} text */
function useColours(name, text) {
  const { answer: syntax } = useCurrent({ read: () => import('./syntax.js') }, []); // if the member is away, the text stays plain
  return useMemo(() => (syntax?.language(name, text) ? syntax.colour(text) : null), [syntax, name, text]);
}

// A copy of the text lies behind the text field. It gives the field its height, and has the colours.
/** @param {{edit: Editing, writable: boolean}} props */
export function Editor({ edit, writable }) {
  const long = edit.draft.length > maxCopied;
  const copy = long ? '' : edit.draft;
  const colours = useColours(edit.name, copy);
  /** @param {Targeted<HTMLTextAreaElement>} event */
  const typed = ({ target }) => edit.set({ draft: target.value, note: '' });
  /** @type {Ref<HTMLElement>} */
  const field = useRef();
  useEffect(() => { if (edit.interrupted && document.activeElement?.id === 'user') field.current.focus(); }, []);
  /** @param {KeyboardEvent} event */
  function pressed(event) {
    if (!(event.ctrlKey || event.metaKey) || event.key !== 's') return;
    event.preventDefault();
    if (writable && edit.dirty && !edit.conflict) edit.save();
  }
  return html`
    ${edit.origin.mixed && html`<p>Its lines end in different ways. Saving makes them all end alike.</p>`}
    <div class="code ${long ? 'long' : colours ? 'coloured' : ''}">
      <pre aria-hidden="true">${colours?.map(([kind, text]) => (
        kind ? html`<span class=${kind}>${text}</span>` : text)) ?? copy}${'\n'}</pre>
      <textarea key="text" aria-label="Value" spellcheck="false" readOnly=${!writable} value=${edit.draft}
        ref=${field} onInput=${typed} onKeyDown=${pressed}></textarea>
    </div>`;
}

// Format switches between JSON as it is stored and indented.
/** @param {{edit: Editing}} props */
export function Format({ edit }) {
  const { draft, indented, dirty } = edit;
  const loose = useMemo(() => (pretty(draft) ?? draft) !== draft, [draft]);
  const back = indented && !dirty;
  return (back || loose) && html`<button onClick=${() => edit.indent(!back)}>${back ? 'As stored' : 'Format'}</button>`;
}

// Conflict shows what somebody else has written, and lets the user decide.
/** @param {{edit: Editing & {node: Decoded}}} props */
export function Conflict({ edit }) {
  const { node: theirs, draft } = edit;
  /** @type {Record<string, string>} */
  const colours = { '-': 'theirs', '+': 'mine', ' ': '' };
  const other = edit.layOut(theirs).shown;
  const both = theirs.text === null ? null : merge(edit.text.shown, draft, other);
  /** @param {string} text */
  function takeBoth(text) {
    edit.show(theirs, 'This text has both changes. Save it if it is right.');
    edit.set({ draft: text });
  }
  return html`
    <div class="conflict" role="alert">
      <p><strong>Somebody else has changed this key.</strong> Lines with <span class="theirs">−</span> are only in their version,
        lines with <span class="mine">+</span> only in yours. You can go on editing before you save.</p>
      ${theirs.text === null ? html`<p>Their version is not text.</p>` : html`<pre tabindex="0">${diff(other, draft).map(({ sign, line }) =>
        html`<div class=${colours[sign]}>${sign === '-' ? '−' : sign} ${line}</div>`)}</pre>`}
      <div class="buttons">
        ${both !== null && html`<button class="primary" onClick=${() => takeBoth(both)}>Take both</button>`}
        <button onClick=${() => edit.save()}>Save mine</button>
        <button onClick=${() => edit.discard()}>Take theirs</button>
      </div>
    </div>`;
}
