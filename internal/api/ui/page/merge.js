import { diff } from './diff.js';

/** @typedef {{gone: boolean[], added: string[][]}} Changes */

// changes tells by lines how a text became another: which are gone, and what was added before each and at the end.
/** @type {(before: string, after: string) => Changes} */
function changes(before, after) {
  const gone = [];
  /** @type {string[][]} */
  const added = [[]];
  for (const { sign, line } of diff(before, after)) {
    if (sign === '+') added[gone.length].push(line);
    else {
      gone.push(sign === '-');
      added.push([]);
    }
  }
  return { gone, added };
}

// merge puts two changes of a text together. It returns null if they are in the same place.
/** @param {string} before @param {string} mine @param {string} theirs */
export function merge(before, mine, theirs) {
  const a = changes(before, mine);
  const b = changes(before, theirs);
  // Where one has added something, the other has neither added anything nor removed what was around it.
  /** @type {(one: Changes, other: Changes, i: number) => boolean} */
  const apart = (one, other, i) => !one.added[i].length || !other.added[i].length && !(other.gone[i - 1] && other.gone[i]);
  const merged = [];
  for (const [i, line] of [...before.split('\n'), null].entries()) {
    if (a.gone[i] && b.gone[i] || !apart(a, b, i) || !apart(b, a, i)) return null;
    merged.push(...a.added[i], ...b.added[i]);
    if (line !== null && !a.gone[i] && !b.gone[i]) merged.push(line);
  }
  return merged.join('\n');
}
