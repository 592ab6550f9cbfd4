// Who changed a key or a directory, and the way from there to an undo.
import { html, useEffect, useLayoutEffect, useState } from 'preact';
import { forURL, toBytes } from '../escapes.js';
import { listen } from '../live.js';
import { AskTime, Undo } from '../undo/dialog.js';
import { choices, covers, scopeOf } from '../undo/scopes.js';
import { Gaps, Refusal } from './common.js';
import { Lines } from './lines.js';

const [few, many] = [100, 1000]; // lines at first, and on request

/**
 * @typedef {import('../undo/dialog.js').Target} Target
 * @typedef {import('../undo/dialog.js').Outcome} Outcome
 * @typedef {{records?: Line[], gaps?: Gap[], omitted?: number, error?: Failure}} Answer
 */

// historyOf returns the last lines about a scope, the newest first. A v3 key that is missing may
// have been meant as a directory.
/** @type {(api: Api, scope: Scope, options: {missing: boolean, last: number, signal: AbortSignal}) => Promise<Answer>} */
async function historyOf(api, scope, { missing, last, signal }) {
  // The server knows directories, not prefixes, and takes "/" for all keys. So it may tell more.
  const key = scope.prefix ? scope.key.replace(/[^/]*$/, '') || '/' : scope.key;
  const recursive = api.version === 'v2' || !!scope.prefix || missing;
  const query = `key=${forURL(key)}&api=${api.version}&recursive=${recursive}&last=${last}`;
  const { records, ...rest } = await (await api.request('/v2/history?' + query, { signal })).json();
  /** @param {Line} line */
  const belongs = (line) => !scope.prefix || line.rangeEnd || covers(api, scope, { key: toBytes(line.key, line.key64) });
  return { ...rest, records: (records ?? []).filter(belongs).reverse() };
}

// useHistory keeps its answer until it is asked again: lines that move would make people undo the
// wrong one. newer says that there is more by now.
/** @param {Api} api @param {string} name @param {boolean} missing */
function useHistory(api, name, missing) {
  const [asked, setAsked] = useState({ last: few });
  const [found, setFound] = useState(/** @type {Answer & {name?: string}} */ ({}));
  const [newer, setNewer] = useState(false);
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    const shown = scopeOf(api, name);
    setNewer(false);
    historyOf(api, shown, { ...asked, missing, signal })
      .catch((error) => ({ error }))
      .then((answer) => signal.aborted || setFound({ name, ...answer }));
    const stop = listen(({ node }) => {
      const changed = scopeOf(api, node.key);
      if (!node.key || covers(api, shown, changed) || covers(api, changed, shown)) setNewer(true);
    });
    return () => {
      abort.abort();
      stop();
    };
  }, [name, asked, api.version === 'v3' && missing]);
  /** @param {number} [last] */
  const ask = (last) => setAsked((old) => ({ last: last ?? old.last }));
  return { answer: found.name === name ? found : null, newer, last: asked.last, ask };
}

// Changes outlives a change of name, so that an undo goes on when its key turns into a directory.
/** @param {{api: Api, name: string, missing: boolean, canWrite: boolean}} props */
export function Changes({ api, name, missing, canWrite }) {
  const { answer, newer, last, ask } = useHistory(api, name, missing);
  const [dialog, setDialog] = useState(/** @type {Target | 'time' | null} */ (null));
  const [outcome, setOutcome] = useState(/** @type {Outcome | null} */ (null));
  useLayoutEffect(() => setOutcome(null), [name]);
  const shown = scopeOf(api, name);
  const close = () => setDialog(null);
  /** @param {Outcome} result */
  function report(result) {
    setOutcome(result);
    ask();
  }
  /** @param {Line} line */
  const undo = (line) => setDialog({
    scopes: choices(api, line, shown),
    before: line.index,
    when: `before ${api.word} ${line.index} (${new Date(line.time).toLocaleString()})`,
  });
  const { records, gaps, omitted = 0, error } = answer ?? {};
  const usable = answer && !error?.denied && error?.status !== 404;
  return html`
    <p role="status" class=${outcome?.complete === false ? 'bad' : ''}>${outcome?.text ?? (!answer && 'Asking the members…')}</p>
    ${usable && html`<div class="buttons">
      <button onClick=${() => ask()}>${newer ? 'Show newer changes' : 'Refresh'}</button>
      ${canWrite && html`<button onClick=${() => setDialog('time')}>Go back to a time</button>`}
      ${outcome?.back && html`<button onClick=${() => setDialog(outcome.back)}>Take the undo back</button>`}
    </div>`}
    ${error && html`<${Refusal} error=${error} what="who changed a key" />`}
    <${Gaps} gaps=${gaps} />
    ${records?.length === 0 && html`<p>No change is recorded.</p>`}
    ${!!records?.length && html`<${Lines} api=${api} lines=${records} undo=${canWrite && undo} />`}
    ${omitted > 0 && html`<p>${omitted} older ${omitted === 1 ? 'change is' : 'changes are'} not shown.${' '}
      ${last < many ? html`<button onClick=${() => ask(many)}>Show more</button>` : 'pando history lists all.'}</p>`}
    ${dialog === 'time' && html`<${AskTime} api=${api} scope=${shown} close=${close} chosen=${setDialog} />`}
    ${dialog && dialog !== 'time' && html`<${Undo} api=${api} ...${dialog} close=${close} report=${report} />`}`;
}
