import { html, useRef, useState } from 'preact';

// Find goes to a key whose path is entered, with suggestions from the server, or searches for a name.
/** @param {{api: Api}} props */
export function Find({ api }) {
  const [found, setFound] = useState(/** @type {string[]} */ ([]));
  const latest = useRef('');
  /** @param {Targeted<HTMLInputElement>} event */
  async function suggest(event) {
    const text = latest.current = event.target.value;
    if (!api.names.isPath(text)) return setFound([]);
    try {
      const titles = await api.suggest(text);
      if (text === latest.current) setFound(titles.filter((title) => title.startsWith(text)));
    } catch { /* no suggestions then */ }
  }
  /** @param {Targeted<HTMLFormElement>} event */
  function submit(event) {
    event.preventDefault();
    const text = event.target.find.value.trim();
    event.target.reset();
    if (text) location.hash = api.names.isPath(text) ? api.names.link(api.names.fromText(text)) : api.names.searchLink(text);
  }
  return html`
    <form class="find" role="search" onSubmit=${submit}>
      <input name="find" type="search" list="found" placeholder="Find: /a/path or a name" aria-label="Find a key"
        autocomplete="off" spellcheck="false" onInput=${suggest} />
      <datalist id="found">${found.map((title) => html`<option value=${title} />`)}</datalist>
    </form>`;
}
