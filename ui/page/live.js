// One recursive watch for the whole page: a browser allows six connections to a host. It is closed
// while the tab is hidden.
import { useLayoutEffect } from 'preact';
import { codes } from './api.js';

/** @type {Set<(event: Change) => void>} */
const listeners = new Set();

// listen has told called with each event, until the function that it returns is called. An event with
// the action "missed" stands for changes that nobody could tell.
/** @param {(event: Change) => void} told */
export function listen(told) {
  listeners.add(told);
  return () => listeners.delete(told);
}

// Follow keeps a tree up to date for as long as it is shown. There is nothing to draw.
// The watch begins again when the member is lost or back, because its connection may be dead.
/** @param {Parameters<typeof follow>[0] & {lost: boolean}} props */
export function Follow(props) {
  useLayoutEffect(() => follow(props), [props.tree, props.lost]);
  return null;
}

// follow passes on each change that api tells. tree.index says where the watch begins. After changes were missed, all that is
// shown is read again. It returns a function that ends the watch.
/** @param {{api: Api, tree: Tree, state(state: string): void, denied(error: Failure): void}} props */
function follow({ api, tree, state, denied }) {
  let abort = new AbortController();
  let ended = false;

  /** @param {Change} event */
  const tell = (event) => listeners.forEach((told) => told(event));

  /** @param {AbortSignal} signal */
  async function once(signal) {
    for await (const event of api.watch({ tree, signal, begun: () => state('live') })) {
      tree.apply(event);
      if (event.node) tell(event);
    }
  }

  /** @param {AbortSignal} signal */
  async function run(signal) {
    let pause = 500;
    let missed = false;
    while (!signal.aborted) {
      try {
        if (missed) {
          await tree.reload();
          tell({ action: 'missed', node: { key: '', modifiedIndex: 0 } });
        }
        missed = false;
        await once(signal);
        pause = 500;
      } catch (error) {
        if (signal.aborted) return;
        if (error.code === codes.historyCleared && !missed) {
          missed = true;
          continue;
        }
        state(error.denied ? 'denied' : 'lost');
        if (error.denied) return denied(error);
      }
      await new Promise((resolve) => setTimeout(resolve, pause));
      pause = Math.min(pause * 2, 10000);
    }
  }

  function visible() {
    abort.abort();
    if (document.hidden || ended) return;
    abort = new AbortController();
    run(abort.signal);
  }
  document.addEventListener('visibilitychange', visible);
  visible();
  return () => {
    ended = true;
    document.removeEventListener('visibilitychange', visible);
    abort.abort();
  };
}
