// If a view throws while it is drawn, Preact loses track of its elements, and adds the whole page once
// more at each change. So every view lies within a Boundary. This file also has a hook for all views.
import { html, useErrorBoundary, useLayoutEffect } from 'preact';

// Boundary shows its children, or a line in their place once one of them has thrown.
/** @param {{children: unknown}} props */
export function Boundary({ children }) {
  const [error, tryAgain] = useErrorBoundary((thrown) => console.error(thrown));
  if (!error) return children;
  return html`
    <p class="bad" role="alert">This part of the page has failed: ${error.message}${' '}
      <button onClick=${tryAgain}>Try again</button></p>`;
}

// useWindowEvent listens at once, because an event may come before the first frame.
/** @type {<K extends keyof WindowEventMap>(type: K, listener: (event: WindowEventMap[K]) => void, inputs: unknown[]) => void} */
export const useWindowEvent = (type, listener, inputs) => useLayoutEffect(() => {
  addEventListener(type, listener);
  return () => removeEventListener(type, listener);
}, inputs);
