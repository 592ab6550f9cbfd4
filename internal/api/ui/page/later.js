// Views that are loaded when somebody wants to see them.
import { html, useEffect, useState } from 'preact';

// Later shows the view that load returns, with the other props.
/** @param {{load(): Promise<Function>}} props */
export function Later({ load, ...props }) {
  const [{ View, failed }, setState] = useState(/** @type {{View?: Function, failed?: boolean}} */ ({}));
  useEffect(() => { load().then((View) => setState({ View }), () => setState({ failed: true })); }, []);
  if (failed) return html`<p class="bad" role="alert">This part of the page did not load. Reload the page.</p>`;
  return View && html`<${View} ...${props} />`;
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
