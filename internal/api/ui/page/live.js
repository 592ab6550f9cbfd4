// One recursive watch for the whole page: a browser allows six connections to a host. It is closed
// while the tab is hidden.
import { useLayoutEffect, useState } from 'preact';
import { ApiError, codes, isGap } from './api.js';
import { drawDelay } from './tree.js';

/** @type {Set<(event: Change) => void>} */
const listeners = new Set();

/** @param {Change} event */
const tell = (event) => listeners.forEach((told) => told(event));

const [minPause, maxPause] = [500, 10000]; // ms between two watches

// listen has told called with each event, until the function that it returns is called. An event without
// a key is a gap: the watch was interrupted, and nothing that was read before can be trusted. Its action is
// "resumed" if the server still tells the changes in between, and otherwise "missed".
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
    let [reading, due, notBefore, afterGap] = [false, 0, 0, false];
    async function readIfDue() {
      const begun = performance.now();
      if (reading || document.hidden || last.error?.denied || begun < Math.max(due, notBefore)) return;
      const trusted = afterGap ? undefined : last.answer;
      [reading, due, afterGap] = [true, Infinity, false];
      last = await read(abort.signal, trusted).then((answer) => ({ answer }), (error) => ({ ...last, error }));
      if (abort.signal.aborted) return;
      const { answer, error } = last;
      const now = performance.now();
      const wait = error ? mayPass(error) && retry : pause?.(/** @type {T} */ (answer));
      due = Math.min(due, now + (wait || Infinity));
      notBefore = now + Math.min(5000, 300 + 5 * (now - begun));
      reading = false;
      afterGap ||= !!error && !trusted;
      show(last);
      if (error?.denied) denied?.(error);
    }
    const timer = setInterval(readIfDue, drawDelay);
    const stop = listen((event) => {
      if (!concerns) return;
      afterGap ||= isGap(event);
      if (isGap(event) || concerns(event, reading ? undefined : last.answer)) due = 0;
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
/** @param {Parameters<typeof follow>[0]} props */
export function Follow(props) {
  useLayoutEffect(() => follow(props), [props.tree, props.lost, props.hiddenKey]);
  return null;
}

// checkSameHistory throws if a watch has begun at another cluster, or below an index that the page has reached.
/** @param {Tree} tree @param {number} reached @param {string} cluster @param {number} index */
function checkSameHistory(tree, reached, cluster, index) {
  const otherCluster = cluster !== (tree.cluster ?? cluster);
  tree.cluster = cluster;
  if (otherCluster || index < Math.max(reached, tree.since)) throw new ApiError(400, { errorCode: codes.historyCleared });
}

// follow passes on each change that api tells, and is the only judge of whether the page is live. It
// returns a function that ends the watch.
//
// Between two watches the server may have lost its data, or gone back to a backup. Its cluster ID and its
// index need not show that. So all that is shown is read again before each watch except the first.
/** @param {{api: Api, tree: Tree, hiddenKey?: string, lost: boolean, state(state: string): void, denied(error: Failure): void}} props */
function follow({ api, tree, hiddenKey, lost, state, denied }) {
  let abort = new AbortController();

  /** @param {AbortSignal} signal @param {boolean} hurry */
  async function once(signal, hurry) {
    const reached = tree.index;
    if (tree.stale) {
      tree.forgetEvents();
      await tree.reload(hurry);
      signal.throwIfAborted();
      tell({ action: reached ? 'resumed' : 'missed', node: { key: '', modifiedIndex: 0 } });
    }
    tree.stale = true;
    tree.since = tree.index;
    /** @param {string} cluster @param {number} index */
    function begun(cluster, index) {
      checkSameHistory(tree, reached, cluster, index);
      state('live');
    }
    for await (const event of api.watch({ tree, hiddenKey, signal, begun })) {
      tree.apply(event);
      if (event.node) tell(event);
    }
  }

  /** @param {AbortSignal} signal */
  async function run(signal) {
    let misses = 0; // watches in a row that began before the server's history
    for (let pause = minPause; !signal.aborted; pause = Math.min(2 * pause, maxPause)) {
      const hurry = misses > 1; // a busy server's history is shorter than a long reload
      /** @type {Failure | undefined} */
      const error = await once(signal, hurry).then(() => undefined, (failure) => failure);
      if (signal.aborted) return;
      state(error?.denied ? 'denied' : 'lost');
      if (error?.denied) return denied(error);
      const cleared = error?.code === codes.historyCleared;
      misses = cleared ? misses + 1 : 0;
      if (cleared) tree.index = 0; // the next watch begins at the present
      if (cleared || !error) pause = minPause;
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  function visible() {
    abort.abort();
    state(lost ? 'lost' : '');
    tree.stale ||= document.hidden;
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
