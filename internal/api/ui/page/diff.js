/** @typedef {{sign: string, line: string}} Line sign is ' ', '-' or '+' */

// diff compares two texts by lines.
/** @type {(a: string, b: string) => Line[]} */
export const diff = (a, b) => diffLists(a.split('\n'), b.split('\n'));

/** @type {(sign: string, lines: string[]) => Line[]} */
const all = (sign, lines) => lines.map((line) => ({ sign, line }));

// diffLists compares from both ends only if what lies between takes more than effort comparisons.
/** @type {(x: string[], y: string[], effort?: number) => Line[]} */
export function diffLists(x, y, effort = 1e6) {
  let head = 0, tail = 0;
  while (head < x.length && head < y.length && x[head] === y[head]) head++;
  while (tail < x.length - head && tail < y.length - head && x[x.length - 1 - tail] === y[y.length - 1 - tail]) tail++;
  const mid = middle(x.slice(head, x.length - tail), y.slice(head, y.length - tail), effort);
  return [...all(' ', x.slice(0, head)), ...mid, ...all(' ', x.slice(x.length - tail))];
}

/** @type {(x: string[], y: string[], effort: number) => Line[]} */
function middle(x, y, effort) {
  if (!y.length || x.length * y.length > effort) return [...all('-', x), ...all('+', y)];
  // common[i][j] is how many lines x from i on and y from j on have in common, in order.
  const common = Array.from({ length: x.length + 1 }, () => new Uint32Array(y.length + 1));
  for (let i = x.length - 1; i >= 0; i--) {
    for (let j = y.length - 1; j >= 0; j--) {
      common[i][j] = x[i] === y[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const lines = [];
  for (let i = 0, j = 0; i < x.length || j < y.length;) {
    if (i < x.length && j < y.length && x[i] === y[j]) {
      lines.push({ sign: ' ', line: x[i++] });
      j++;
    } else if (j === y.length || i < x.length && common[i + 1][j] >= common[i][j + 1]) lines.push({ sign: '-', line: x[i++] });
    else lines.push({ sign: '+', line: y[j++] });
  }
  return lines;
}
