// Views that are loaded when somebody wants to see them.
import { html, useEffect, useState } from 'preact';
import { Boundary } from './boundary.js';

const retry = 2000; // ms until the next attempt to load a view

// Later shows the view that load returns, with the other props. It keeps trying while the member is away.
/** @param {{load(): Promise<Function>}} props */
export function Later({ load, ...props }) {
  const [{ View, error }, setState] = useState(/** @type {{View?: Function, error?: Failure}} */ ({}));
  const attempt = () => load().then((View) => setState({ View }), (error) => setState({ error }));
  useEffect(() => { attempt(); }, []);
  useEffect(() => {
    if (!error || error.denied) return undefined; // each refusal counts as a guess
    const timer = setTimeout(attempt, retry);
    return () => clearTimeout(timer);
  }, [error]);
  if (View) return html`<${Boundary}><${View} ...${props} /><//>`;
  return error && html`<p class="bad" role="alert">This part of the page did not load. ${error.denied ? 'Sign in again.' : 'Trying again…'}</p>`;
}

// Folded is a Later that is there only while it is open.
/** @param {{summary: string}} props */
export function Folded({ summary, ...props }) {
  const [open, setOpen] = useState(false);
  return html`
    <details onToggle=${(/** @type {Targeted<HTMLDetailsElement>} */ event) => setOpen(event.target.open)}>
      <summary>${summary}</summary>
      ${open && html`<div class="folded"><${Later} ...${props} /></div>`}
    </details>`;
}
