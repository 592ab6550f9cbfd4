import { html, useLayoutEffect, useRef, useState } from 'preact';
import { codes, permits } from './api.js';

/** @param {Names} names @param {Root} root */
const pathOf = (names, { key, kind }) => names.title(kind === 'dir' ? names.inside(key) : key);

// addressOf returns the address of the key that a text names, or else that of a search. A missing key
// that begins with a slash has its own page, which searches too.
/** @param {Api} api @param {string} text */
async function addressOf(api, text) {
  const { names, look, session } = api;
  const key = names.fromText(text);
  const root = session.roots.find((one) => [text, text + '/'].includes(pathOf(names, one)));
  if (root) return names.link(root.key);
  const search = names.searchLink(text);
  if (!names.isPath(text) || !permits(session.grants, key)) return search;
  try {
    const { at = key } = await look(key);
    return names.link(at);
  } catch (error) {
    return error.code === codes.notFound && text.startsWith('/') ? names.link(key) : search;
  }
}

// Find goes to a key whose path is entered, with suggestions from the server, or searches for the text.
// It calls again if that place is shown already.
/** @param {{api: Api, search?: string, again(): void}} props */
export function Find({ api, search, again }) {
  const [found, setFound] = useState(/** @type {string[]} */ ([]));
  const latest = useRef('');
  /** @type {Ref<HTMLInputElement>} */
  const field = useRef();
  useLayoutEffect(() => { if (search) field.current.value = search; }, [search]);
  /** @param {Targeted<HTMLInputElement>} event */
  async function suggest(event) {
    const text = latest.current = event.target.value;
    if (!api.names.isPath(text)) return setFound([]);
    try {
      const roots = api.session.roots.map((root) => pathOf(api.names, root)).filter((path) => path !== text);
      const titles = [...roots, ...await api.suggest(text)];
      if (text === latest.current) setFound(titles.filter((title) => title.startsWith(text)));
    } catch { /* no suggestions then */ }
  }
  /** @param {Targeted<HTMLFormElement>} event */
  async function submit(event) {
    event.preventDefault();
    const text = event.target.find.value.trim();
    const from = location.hash;
    const to = text && await addressOf(api, text);
    if (!to || !field.current || location.hash !== from) return;
    location.hash = to;
    if (location.hash === from) again();
  }
  return html`
    <form class="find" role="search" onSubmit=${submit}>
      <input name="find" type="search" list="found" placeholder="Find a path, name or value" aria-label="Find a key"
        autocomplete="off" spellcheck="false" ref=${field} onInput=${suggest} />
      <datalist id="found">${found.map((title) => html`<option value=${title} />`)}</datalist>
    </form>`;
}
