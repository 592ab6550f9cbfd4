// The keys that have a text in their names or values.
import { html, useLayoutEffect, useReducer, useRef, useState } from 'preact';
import { ApiError, isAbsent, isGap, removed } from './api.js';
import { Excerpt, briefOf, marked } from './excerpt.js';
import { Later } from './later.js';
import { LeftOut } from './leftout.js';
import { listen, useCurrent } from './live.js';
import { keyCount } from './text.js';

const maxHits = 500;
const maxRanked = 20000; // hits in names, among which the best are shown
const maxElsewhere = 10; // hits of the other API

/**
 * @typedef {{hits: Brief[], values?: boolean, done?: boolean, more?: boolean}} Result
 * @typedef {Pick<DetailProps, 'api' | 'other'> & {text: string, hidden?: boolean, values?: boolean, showHidden?(): void}} Asked
 */

// hitsIn searches one root of the tree. The APIs search only below directories.
/** @param {Api} api @param {Root} root @param {string} text @param {Parameters<Api['find']>[2]} options */
async function* hitsIn(api, { key, kind }, text, options) {
  if (kind !== 'dir') {
    const wanted = text.toLowerCase();
    const { dir } = await api.look(key);
    const node = options.values && !dir ? await api.read(key) : null;
    if (node?.text?.toLowerCase().includes(wanted)) yield [briefOf(node, wanted)];
    if (!options.values && api.names.typed(key).toLowerCase().includes(wanted)) yield [{ key, dir }];
  }
  if (kind !== 'key') yield* api.find(key, text, options);
}

// outdates reports whether an event may change the result of a search.
/** @param {Api} api @param {string} text @param {Result} result @param {Change} event */
function outdates({ names, decode }, text, { hits, values }, event) {
  const { key } = event.node;
  const wanted = text.toLowerCase();
  if (removed(event)) return hits.some((hit) => names.endsWith(hit.key, key));
  if (hits.some((hit) => hit.key === key)) return !!values;
  if (names.typed(key).toLowerCase().includes(wanted)) return true;
  return !!values && !!decode(event.node).text?.toLowerCase().includes(wanted);
}

// bestFirst moves the keys whose own name is the text to the front.
/** @param {Api} api @param {string} text @param {Brief[]} hits */
function bestFirst({ names }, text, hits) {
  const ending = '/' + text.toLowerCase().replace(/^\//, '');
  /** @param {Brief} hit */
  const isExact = ({ key }) => ('/' + names.typed(key)).toLowerCase().endsWith(ending);
  return [...hits.filter(isExact), ...hits.filter((hit) => !isExact(hit))];
}

// useHits returns the hits in the user's directories as they are found. If no name has the text, it
// searches the values. A search can be costly, so a change of the keys only marks the result as outdated.
// After a gap in the watch it searches again, and the old hits stay until that search is done.
/** @param {Asked} asked @param {number} most */
function useHits({ api, text, values, hidden }, most) {
  const [result, setResult] = useState(/** @type {Result} */ ({ hits: [] }));
  const [outdated, setOutdated] = useState(false);
  const [searches, again] = useReducer((n) => n + 1, 0);
  const finished = useRef(/** @type {AbortSignal | null} */ (null)); // of the search whose result is shown
  useLayoutEffect(() => listen((event) => {
    if (!isGap(event) && outdates(api, text, result, event)) setOutdated(true);
  }), [result]);
  const { roots, barred, note } = api.session;
  /** @param {AbortSignal} signal */
  async function read(signal) {
    let inValues = values;
    /** @type {Brief[]} */
    const found = [];
    /** @param {boolean} done */
    function show(done) {
      if (signal.aborted) return;
      if (done) finished.current = signal;
      else if (finished.current === signal) return;
      const more = found.length > most;
      setResult({ hits: (more && !inValues ? bestFirst(api, text, found) : found).slice(0, most), values: inValues, more, done });
    }
    async function scan() {
      if (!roots.length || (barred && roots[0].key === api.names.top)) throw new ApiError(401, { message: note });
      const enough = inValues || most < maxHits ? most : maxRanked;
      for (const root of roots) {
        try {
          for await (const nodes of hitsIn(api, root, text, { most: enough + 1, values: inValues, hidden })) {
            found.push(...nodes);
            if (signal.aborted || found.length > enough) return;
            show(false);
          }
        } catch (error) {
          if (!isAbsent(error)) throw error;
        }
      }
    }
    setOutdated(false);
    show(false);
    await scan();
    if (!signal.aborted && !found.length && !inValues) {
      inValues = true;
      await scan();
    }
    show(true);
  }
  const { error } = useCurrent({ read, concerns: () => false, retry: 10000 }, [text, values, hidden, JSON.stringify(roots), searches]);
  return { ...result, done: result.done || !!error, error, outdated, again };
}

/** @param {Asked} asked */
export function Search(asked) {
  const { api: { names }, text, values } = asked;
  const key = names.fromText(text);
  return html`
    <section aria-label="Found">
      <h1>${values ? 'Values' : 'Keys'} with “${text}”</h1>
      <${Matches} key=${names.searchLink(text, values)} ...${asked} counted />
      ${!values && names.isPath(text) && html`
        <p class="dim">To create this key or see its history, <a href=${names.link(key)}>open it</a>.</p>`}
    </section>`;
}

// Matches lists the hits, and where else to look. Unless counted is set, it says nothing of having none.
/** @param {Asked & {counted?: boolean}} asked */
export function Matches(asked) {
  const { api, other, text, counted } = asked;
  const { hits, values, done, more, error, outdated, again } = useHits(asked, maxHits);
  const noName = values && !asked.values;
  const count = more ? `The first ${maxHits} are here.` : `${hits.length} found${other ? ` in ${api.version}` : ''}`;
  /** @param {Api} second */
  const viewOf = (second) => () => html`<${Elsewhere} api=${second} text=${text} values=${asked.values} />`;
  return html`
    ${counted && !error && html`<p class="dim" role="status">${done ? count : 'Searching…'}</p>`}
    ${done && outdated && html`
      <p role="status">Keys have changed since this search. <button onClick=${again}>Search again</button></p>`}
    ${noName && hits.length > 0 && html`<p role="status">No name has that text, but these values do:</p>`}
    ${!counted && !noName && hits.length > 0 && html`<p role="status">It is a part of these paths:</p>`}
    ${error && html`<p class="bad" role="alert">The search failed: ${error.message}</p>`}
    <${Hits} ...${asked} hits=${hits} values=${values} />
    ${done && !error && asked.hidden === false && html`<${LeftOut} api=${api} showHidden=${asked.showHidden} />`}
    ${done && (noName || !hits.length) && other && html`<${Later} load=${() => other().then(viewOf)} />`}
    ${!noName && html`
      <p><a href=${api.names.searchLink(text, !values)}>Search ${values ? 'names' : 'values'} instead</a></p>`}`;
}

// Elsewhere names the first hits of the API that is not shown.
/** @param {Asked} asked */
function Elsewhere(asked) {
  const { api: { names, version }, text } = asked;
  const { hits, values, done, more, error } = useHits(asked, maxElsewhere);
  const link = names.searchLink(text, values);
  if (error) {
    return html`<p class="dim"><a href=${link}>The ${version} keys</a> were not searched:${' '}
      ${error.denied ? 'they have a sign-in of their own' : error.message}.</p>`;
  }
  if (!hits.length) return html`<p class="dim">${done ? `Nothing in ${version}.` : `Searching ${version}…`}</p>`;
  return html`
    <p role="status">The ${version} API has <a href=${link}>${more && 'more than '}${keyCount(hits.length)}</a> with that text:</p>
    <${Hits} ...${asked} hits=${hits} values=${values} />`;
}

/** @param {Asked & {hits: Brief[]}} props */
const Hits = ({ api: { names }, text, values, hits }) => hits.length > 0 && html`
  <ul class="hits">${hits.map((node) => {
    const title = names.title(node.dir ? names.inside(node.key) : node.key);
    return html`<li key=${node.key}><a href=${names.link(node.key)}><bdi>${values ? title : marked(title, text)}</bdi></a>
      ${values && html` <${Excerpt} node=${node} wanted=${text} />`}</li>`;
  })}</ul>`;
