// The history of a key or a directory, and the way from there to an undo.
import { html, useLayoutEffect, useReducer, useState } from 'preact';
import { isGap, mayChange } from '../api.js';
import { Dialog, useOutcome } from '../dialogs.js';
import { editingOf, toEditor } from '../editing.js';
import { visible } from '../escapes.js';
import { listen } from '../live.js';
import { AskTime, Undo } from '../undo/dialog.js';
import { choices, covers, scopeOf, titleOf } from '../undo/scopes.js';
import { Gaps, Refusal } from './common.js';
import { historyOf, maxLines } from './history.js';
import { Lines, Refusals } from './lines.js';

const few = 100; // lines at first

/**
 * @typedef {import('../undo/dialog.js').Target} Target
 * @typedef {import('../undo/dialog.js').Outcome} Outcome
 * @typedef {import('./history.js').Answer} Answer
 * @typedef {{api: Api, name: string, kind?: 'key' | 'dir' | 'missing', saves: number, canWrite: boolean,
 *   gone: DetailProps['gone']}} Props
 */

// useHistory keeps its answer until it is asked again or the user saves: lines that move would make
// people undo the wrong one. newer says that there is more by now. After a gap in the watch the lines
// are read again, because they may be those of a server that has lost its data. breaks counts the gaps.
/** @param {Props} props */
function useHistory({ api, name, kind, saves }) {
  const [asked, setAsked] = useState({ last: few });
  const [found, setFound] = useState(/** @type {Answer & {name: string} | null} */ (null));
  const [latest, setLatest] = useState(0); // the index of the last event
  const [breaks, countBreak] = useReducer((n) => n + 1, 0);
  useLayoutEffect(() => {
    if (!kind) return undefined;
    const abort = new AbortController();
    const { signal } = abort;
    const shown = scopeOf(api, name);
    const refusal = found?.error?.denied ? found.error : undefined;
    setLatest(0);
    (async () => {
      for await (const answer of historyOf(api, name, { ...asked, dir: kind === 'dir', missing: kind === 'missing', refusal, signal })) {
        if (signal.aborted) return;
        setFound({ name, ...answer });
      }
    })();
    const stop = listen((event) => {
      if (isGap(event)) return countBreak();
      const changed = scopeOf(api, event.node.key);
      if (covers(api, shown, changed) || covers(api, changed, shown)) setLatest(event.node.modifiedIndex);
    });
    return () => {
      abort.abort();
      stop();
    };
  }, [name, asked, kind, saves, breaks]);
  /** @param {number} [last] */
  const ask = (last) => setAsked((old) => ({ last: last ?? old.last }));
  const newer = latest > (found?.records[0]?.index ?? 0);
  return { answer: found?.name === name ? found : null, newer, last: asked.last, ask, breaks };
}

/** @param {Api} api @param {string} name @param {string} text */
function putInEditor(api, name, text) {
  const edit = editingOf(api, name);
  if (edit.base.text === null) return edit.set({ note: 'This key cannot be edited here.' });
  const earlier = toEditor(text);
  edit.set({ earlier, draft: earlier.shown, note: 'This is an earlier value. Save it if it is right.' });
  document.querySelector('textarea')?.focus();
}

// Changes outlives a change of name, so that an undo goes on when its key turns into a directory.
/** @param {Props} props */
export function Changes(props) {
  const { api, name, kind, canWrite, gone } = props;
  const { answer, newer, last, ask, breaks } = useHistory(props);
  const [dialog, setDialog] = useState(/** @type {Target | 'time' | null} */ (null));
  /** @type {Kept<Outcome & {breaks: number}>} */
  const [outcome, setOutcome] = useOutcome('Undo');
  const [earlier, setEarlier] = useState(/** @type {string | null} */ (null)); // the value that is to replace unsaved text
  useLayoutEffect(() => {
    setOutcome(null);
    setEarlier(null);
  }, [name]);
  const shown = scopeOf(api, name);
  const close = () => setDialog(null);
  /** @param {Outcome} result */
  function report(result) {
    setOutcome({ ...result, breaks });
    if (result.back) gone(null); // the undo of the last removal would now undo this one too
    ask();
  }
  /** @param {Line} line */
  const undo = (line) => setDialog({
    scopes: choices(api, line, shown),
    before: line.index,
    line,
    when: `before ${api.word} ${line.index}` + (line.time && ` (${new Date(line.time).toLocaleString()})`),
  });
  /** @param {string} text */
  const use = (text) => (editingOf(api, name).dirty ? setEarlier(text) : putInEditor(api, name, text));
  const { records, refusals, versions, gaps, omitted = 0, older, wrong, error } = answer ?? {};
  const writable = canWrite && mayChange(api, name);
  const mayUndo = writable && error?.status !== 404;
  return html`
    <p role="status" class=${outcome?.complete === false ? 'bad' : ''}>
      ${outcome ? html`Undo of <bdi>${titleOf(outcome.scope)}</bdi>: ${outcome.text}` : !answer && 'Asking the members…'}</p>
    ${answer && html`<div class="buttons">
      <button onClick=${() => ask()}>${newer ? 'Show newer changes' : 'Refresh'}</button>
      ${mayUndo && html`<button onClick=${() => setDialog('time')}>Go back to a time</button>`}
      ${outcome?.back && outcome.breaks === breaks && html`<button onClick=${() => setDialog(outcome.back)}>Take the undo back</button>`}
    </div>`}
    ${error && html`<${Refusal} error=${error} what="who changed a key" />`}
    <${Gaps} gaps=${gaps} />
    ${refusals && html`<${Refusals} api=${api} shown=${shown} ...${refusals} />`}
    ${records?.length === 0 && !error && html`<p>No change is recorded.</p>`}
    ${!!records?.length && html`<${Lines} key=${name} label="History" api=${api} lines=${records} shown=${shown} versions=${versions}
      undo=${mayUndo && undo} use=${writable && kind === 'key' && use} />`}
    ${wrong && html`<p class="dim">Older values may be missing. ${visible(wrong)}</p>`}
    ${(omitted > 0 || older) && html`<p>Older changes are not shown.${' '}
      ${last < maxLines ? html`<button onClick=${() => ask(maxLines)}>Show more</button>` : older ? 'pando get --at reads them.' : 'pando history lists all.'}</p>`}
    ${earlier !== null && html`
      <${Dialog} title="Replace your unsaved text?" action="Replace" close=${() => setEarlier(null)}
        submit=${() => putInEditor(api, name, earlier)} done=${() => setEarlier(null)}>
        <p>The earlier value takes the place of the text in the editor.</p>
      <//>`}
    ${dialog === 'time' && html`<${AskTime} api=${api} scope=${shown} close=${close} chosen=${setDialog} />`}
    ${dialog && dialog !== 'time' && html`<${Undo} api=${api} ...${dialog} close=${close} report=${report} />`}`;
}
