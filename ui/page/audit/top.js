// The route /v2/top, which has the busiest clients and the recent warnings.
import { useLayoutEffect, useState } from 'preact';
import { askAsRoot } from './common.js';

/** @typedef {{clients?: Load[] | null, recent?: Warning[], gaps?: Gap[], error?: Failure}} Top */

// useTop asks for as long as the page can be seen. A refusal ends that until another user signs in,
// because a refused password counts as a guess.
/** @param {Api} api @param {string} user @param {number} pause ms between an answer and the next question */
export function useTop(api, user, pause, query = '') {
  const [top, setTop] = useState(/** @type {Top | null} */ (null));
  useLayoutEffect(() => { // at once, so that the answer to another question is never shown
    setTop(null);
    const abort = new AbortController();
    const { signal } = abort;
    let timer = 0;
    async function ask() {
      /** @type {Top | false} */
      const answer = !document.hidden
        && await askAsRoot(api, '/v2/top' + query, signal).catch((error) => ({ error }));
      if (signal.aborted) return;
      if (answer) setTop(answer);
      if (!answer || !answer.error?.denied && answer.error?.status !== 404) timer = setTimeout(ask, pause);
    }
    ask();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [user, query]);
  return top;
}
