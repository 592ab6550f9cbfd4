// The law that the settled page equals the server. Each function yields the differences.
const { mayRead, select, shown, textOf } = require('./screen.js');

/** @typedef {import('./member.js').Keys} Keys */

/** @param {string} path */
const asDir = (path) => path.replace(/\/?$/, '/');

/** @param {Iterable<string>} paths @param {string} dir */
const childrenOf = (paths, dir) => [...paths].filter((path) => path.replace(/[^/]+\/?$/, '') === dir && path !== dir).sort();

// countOf: v2 counts what is directly in a directory, and v3 all keys below.
/** @param {Keys} keys @param {string} dir */
const countOf = (keys, dir) => (shown().api === 'v2' ? childrenOf(keys.keys(), dir)
  : [...keys].filter(([key, value]) => key.startsWith(dir) && value !== null)).length;

/** @param {Keys} keys */
function* inTree(keys) {
  const { api, user } = shown();
  const rows = new Map(select('[role=treeitem]').map((row) => [row.ariaExpanded ? asDir(row.title) : row.title, row]));
  const open = [...rows].filter(([, row]) => row.ariaExpanded === 'true').map(([path]) => path);
  if (user === 'root' && (api === 'v2' || !rows.size)) open.push('/');
  for (const dir of open) {
    const [has, wanted] = [rows, keys].map((all) => childrenOf(all.keys(), dir).join());
    if (has !== wanted) yield `the tree has [${has}] in ${dir}, not [${wanted}]`;
  }
  for (const [path, row] of rows) {
    const count = textOf('.count', row);
    if (count && Number(count) !== countOf(keys, path)) yield `the tree counts${count} in ${path}, not ${countOf(keys, path)}`;
  }
}

/** @param {Keys} keys @param {string} dir */
function* inListing(keys, dir) {
  const rows = select('.listing tbody tr').map((row) => [dir + textOf('.key', row), textOf('.wide', row)]);
  for (const [path, text] of rows) {
    const value = keys.get(path);
    const right = value === null ? (parseInt(text) || 0) === countOf(keys, path) : text === (value || 'empty') || !text;
    if (!keys.has(path) || !right) yield `the listing has ${path} ${text}`;
  }
  for (const [key, value] of keys) {
    const listed = rows.some(([path]) => path === key || (path.endsWith('/') && key.startsWith(path)));
    if (value !== null && key.startsWith(dir) && !listed) yield `the listing lacks ${key}`;
  }
}

/** @param {Keys} keys @param {boolean} hasDraft */
function* inKey(keys, hasDraft) {
  const { key, editor } = shown();
  const value = keys.get(key);
  const text = textOf('.detail');
  const conflict = textOf('.conflict');
  if (hasDraft && !editor) yield `the draft of ${key} is not shown`;
  if (typeof value !== 'string') {
    const offersChanges = editor ? text.includes('Set TTL') : !/no such key|was removed|is gone|is empty|no visible keys/.test(text);
    if (offersChanges) yield `${key} is not shown as missing`;
  } else if (!editor || text.includes('This key was removed')) yield `${key} is not shown`;
  else if (conflict ? !conflict.includes(value) : editor.value !== value && !text.includes('Discard')) yield `${key} shows ${editor.value}, not ${value}`;
}

/** @param {Keys} keys @param {boolean} hasDraft */
function* differences(keys, hasDraft) {
  const { api, user, key } = shown();
  if (!mayRead(user, key)) return;
  if (textOf('header > .dim') !== 'live') yield 'the page is not live';
  const status = select('section > p.bad, section > p:nth-child(2), .listing > p').map((p) => p.textContent).join();
  if (/This member does not answer\.|Failed to fetch|answered with|may not list|Searching/.test(status) || textOf('section').includes('Loading…')) yield `the view says "${status}"`;
  if (!textOf('section h1, section h2')) yield 'there is no view';
  const listsHidden = api === 'v3' || select('.tools input:checked').length > 0;
  const listed = new Map([...keys].filter(([path]) => listsHidden || !path.includes('/_')));
  yield* inTree(listed);
  if (!textOf('.detail') || (user !== 'root' && key.length < 2)) return;
  if (api === 'v2' ? keys.has(asDir(key)) : /^$|\/$/.test(key)) yield* inListing(listed, api === 'v2' ? asDir(key) : key);
  else yield* inKey(keys, hasDraft);
}

module.exports = { asDir, childrenOf, countOf, inTree, inListing, inKey, differences };
