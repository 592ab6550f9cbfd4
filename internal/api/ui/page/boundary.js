// If a view throws while it is drawn, Preact loses track of its elements, and adds the whole page once
// more at each change. So every view lies within a Boundary.
import { html, useErrorBoundary } from 'preact';

// Boundary shows its children, or a line in their place once one of them has thrown.
/** @param {{children: unknown}} props */
export function Boundary({ children }) {
  const [error, tryAgain] = useErrorBoundary((thrown) => console.error(thrown));
  if (!error) return children;
  return html`
    <p class="bad" role="alert">This part of the page has failed: ${error.message}${' '}
      <button onClick=${tryAgain}>Try again</button></p>`;
}
