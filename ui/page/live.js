// One recursive watch for the whole page: a browser allows six connections to a host. It is closed
// while the tab is hidden.
import { useLayoutEffect, useState } from 'preact';
import { codes } from './api.js';
import { drawDelay } from './tree.js';

/** @type {Set<(event: Change) => void>} */
const listeners = new Set();

// listen has told called with each event, until the function that it returns is called. An event with
// the action "missed" stands for changes that nobody could tell.
/** @param {(event: Change) => void} told */
export function listen(told) {
  listeners.add(told);
  return () => listeners.delete(told);
}

// mayPass reports whether a failure may be over soon. Without a status, there was no response.
/** @param {Failure} error */
export const mayPass = ({ status = 500 }) => status >= 500 || [408, 429, 499].includes(status);

// useCurrent keeps a view current. It reads when an input changes, after a failure that may pass, and
// after each event that concerns the view, even if the event has overtaken the last read. The longer a
// read takes, the longer it pauses, so a busy key costs the server little. A refusal ends the reads,
// because it counts as a guess. It returns the last answer, and the error if the last read has failed.
// A view of keys has tree.begun among its inputs, because no event tells what has changed before that.
/** @template T @param {Source<T>} source @param {unknown[]} inputs */
export function useCurrent({ read, concerns, pause, retry = 2000, denied }, inputs) {
  const [shown, show] = useState(/** @type {Current<T>} */ ({}));
  useLayoutEffect(() => {
    const abort = new AbortController();
    let last = /** @type {Current<T>} */ ({ answer: shown.answer });
    let [reading, due, notBefore] = [false, 0, 0];
    async function readIfDue() {
      const begun = performance.now();
      if (reading || document.hidden || last.error?.denied || begun < Math.max(due, notBefore)) return;
      [reading, due] = [true, Infinity];
      last = await read(abort.signal, last.answer).then((answer) => ({ answer }), (error) => ({ ...last, error }));
      if (abort.signal.aborted) return;
      const { answer, error } = last;
      const now = performance.now();
      const wait = error ? mayPass(error) && retry : pause?.(/** @type {T} */ (answer));
      due = Math.min(due, now + (wait || Infinity));
      notBefore = now + Math.min(5000, 300 + 5 * (now - begun));
      reading = false;
      show(last);
      if (error?.denied) denied?.(error);
    }
    const timer = setInterval(readIfDue, drawDelay);
    const stop = listen((event) => {
      if (concerns && (event.action === 'missed' || concerns(event, reading ? undefined : last.answer))) due = 0;
    });
    if (shown.error) show(last);
    readIfDue();
    return () => {
      abort.abort();
      clearInterval(timer);
      stop();
    };
  }, inputs);
  return shown;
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

  /** @param {Change} event */
  const tell = (event) => listeners.forEach((told) => told(event));

  /** @param {AbortSignal} signal */
  async function once(signal) {
    const resumed = tree.since > 0;
    tree.since ||= tree.index;
    for await (const event of api.watch({ tree, resumed, signal, begun: () => state('live') })) {
      tree.apply(event);
      if (event.node) tell(event);
    }
  }

  /** @param {AbortSignal} signal */
  async function run(signal) {
    let pause = 500;
    while (!signal.aborted) {
      try {
        if (tree.stale) {
          await tree.reload();
          if (signal.aborted) return;
          tree.stale = false;
          tell({ action: 'missed', node: { key: '', modifiedIndex: 0 } });
        }
        await once(signal);
        pause = 500;
      } catch (error) {
        if (signal.aborted) return;
        if (error.code === codes.historyCleared && !tree.stale) {
          tree.forgetEvents();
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
    if (document.hidden) return;
    abort = new AbortController();
    run(abort.signal);
  }
  document.addEventListener('visibilitychange', visible);
  visible();
  return () => {
    document.removeEventListener('visibilitychange', visible);
    abort.abort();
  };
}
