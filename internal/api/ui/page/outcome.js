// What the page says about a write that has failed. done is the word for its success: "saved".
import { codes } from './api.js';

/** @param {Failure} error */
function reasonOf({ stranger, denied, code, message }) {
  if (stranger) return 'sign in again';
  if (denied) return 'you may not change it';
  if (code === codes.compareFailed) return 'somebody has changed it meanwhile';
  if (code === codes.exists) return 'that name exists already';
  return code === codes.notFound ? 'it is gone already' : message.replace(/\.$/, '');
}

/** @param {string} done @param {Failure} error */
export const outcomeText = (done, error) => (
  `${error.unknown ? 'Perhaps' : 'Not'} ${done}: ${reasonOf(error)}.`);

// isAbort reports whether a dialog or a visit has ended before the next write was sent.
/** @param {Error} error */
export const isAbort = (error) => error.name === 'AbortError';

// explained waits for a write, and throws an error that a dialog can show.
/** @template T @param {string} done @param {Promise<T>} write */
export const explained = (done, write) => write.catch((error) => {
  throw isAbort(error) ? error : new Error(outcomeText(done, error));
});
