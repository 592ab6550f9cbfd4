import { html, useEffect, useState } from 'preact';

const maxHits = 500;

/** @typedef {{hits: KeyNode[], done?: boolean, wrong?: string}} Result */

// Search lists the keys whose names contain a text, as they are found.
/** @param {{api: Api, text: string, roots: string[], hidden?: boolean}} props */
export function Search({ api, text, roots, hidden }) {
  const { base, inside, link, parent, title } = api.names;
  const [{ hits, done, wrong }, setState] = useState(/** @type {Result} */ ({ hits: [] }));
  useEffect(() => {
    let ended = false;
    /** @type {KeyNode[]} */
    const found = [];
    /** @param {boolean} done */
    const show = (done) => ended || setState({ hits: found.slice(0, maxHits), done });
    async function run() {
      for (const root of roots.length ? roots : [api.names.top]) {
        for await (const nodes of api.find(root, text, { most: maxHits, hidden })) {
          found.push(...nodes);
          if (ended || found.length >= maxHits) return show(true);
          show(false);
        }
      }
      show(true);
    }
    show(false);
    run().catch((error) => ended || setState((s) => ({ ...s, done: true, wrong: error.message })));
    return () => { ended = true; };
  }, [text, hidden]);
  const count = hits.length === maxHits ? `The first ${maxHits} are here.` : `${hits.length} found`;
  return html`
    <section aria-label="Found">
      <h2>Names with “${text}”</h2>
      <p class="dim" role="status">${done ? count : 'Searching…'}</p>
      ${wrong && html`<p class="bad">${wrong}</p>`}
      <ul class="hits">${hits.map((n) => html`
        <li key=${n.key}><a href=${link(n.key)}><span class="dim">${title(inside(parent(n.key)))}</span>${base(n.key)}</a></li>`)}</ul>
    </section>`;
}
