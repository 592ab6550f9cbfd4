// Views that are loaded when somebody wants to see them.
import { html, useState } from 'preact';
import { Boundary } from './boundary.js';
import { useCurrent } from './live.js';

// Later shows the view that load returns, with the other props. It keeps trying while the member is away.
/** @param {{load(): Promise<Function>}} props */
export function Later({ load, ...props }) {
  const { answer: View, error } = useCurrent({ read: load }, []);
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
