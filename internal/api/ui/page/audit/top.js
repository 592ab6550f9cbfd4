// The route /v2/top, which has the busiest clients and the recent warnings.
import { useCurrent } from '../live.js';
import { askAsRoot } from './common.js';

/**
 * @typedef {{clients?: Load[] | null, recent?: Warning[], lines?: Warning[] | null, brief?: Warning[] | null,
 *   gaps?: Gap[], error?: Failure}} Top
 */

// useTop asks for as long as the page can be seen. pause is the time between two requests, in ms.
/** @type {(api: Api, pause: number, query?: string) => Top | undefined} */
export function useTop(api, pause, query = '') {
  const { answer, error } = useCurrent({ read: (signal) => askAsRoot(api, '/v2/top' + query, signal), pause: () => pause, retry: pause }, []);
  return error ? { error } : answer;
}
