// What the page shows beside the tree is loaded when the first keys can be seen.
import { html, useEffect, useState } from 'preact';
import { Boundary } from './boundary.js';

const unhide = () => { document.body.hidden = false; };

// show has the page drawn: once, with its first keys. If they take long, the page is seen without
// them. The views wait longer, because loading them would delay the keys further.
/** @type {(value?: unknown) => void} */
export let show = () => {};
const shown = new Promise((resolve) => { show = resolve; })
  .then(unhide)
  .then(() => new Promise((drawn) => { requestAnimationFrame(() => setTimeout(drawn)); }));
document.body.hidden = true;
setTimeout(unhide, 300);
setTimeout(show, 1000);

/** @type {typeof import('./views.js') | null} */
let loaded = null;

async function loadViews() {
  await shown;
  loaded ??= { ...await import('./views.js') };
}

// View shows one of views.js, and instead until they are there.
/** @param {{of: keyof typeof import('./views.js'), instead?: object}} props */
export function View({ of, instead, ...rest }) {
  const [views, setViews] = useState(loaded);
  useEffect(() => {
    let timer = 0;
    const load = () => loadViews().then(() => setViews(loaded), () => { timer = setTimeout(load, 2000); });
    load();
    return () => clearTimeout(timer);
  }, []);
  return views ? html`<${Boundary}><${views[of]} ...${rest} /><//>` : instead;
}
