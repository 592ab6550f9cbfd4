// Works out what a copy or an import would write, in both APIs. It throws at each obstacle that can be
// known before the first write.
import { checkAnswer } from './answers.js';
import { unwritable } from './api.js';
import { readable, toText } from './escapes.js';
import { parseFile } from './json.js';
import { nameField } from './namefield.js';
import { none, surroundingsOf } from './surroundings.js';
import { duration, sameBytes } from './text.js';
import { above, pathInV2 } from './undo/past.js';
import { byKey } from './undo/plan.js';

/**
 * @typedef {import('./surroundings.js').Surroundings} Surroundings
 * @typedef {KeyNode & Content} Existing
 */

const unseenNote = ' The page could not check for shared keys, or for a TTL on a directory above.';

// changesOf returns the items that differ from the nodes on the server. Each has the prevIndex of
// the node that it replaces, or 0.
/** @type {(names: Names, items: Item[], there: Map<string, Existing>) => Write[]} */
function changesOf({ title }, items, there) {
  const wanted = byKey(items);
  return items.flatMap((item) => {
    const last = wanted.get(item.key) ?? item;
    if (!sameBytes(last, item) || last.ttl !== item.ttl) throw new Error(`${title(item.key)} is given twice.`);
    if (last !== item) return [];
    const old = there.get(item.key);
    if (old?.dir && !item.dir) throw new Error(`${title(item.key)} is a directory, so it takes no value.`);
    if (old && !old.dir && item.dir) throw new Error(`${title(item.key)} is a key with a value, so it cannot be a directory.`);
    if (old && (item.dir || sameBytes(old, item))) return [];
    return [{ ...item, prevIndex: old?.modifiedIndex ?? 0, replaces: old }];
  });
}

// checkLasting throws if a file wants a key for good, and the server has that value with a TTL or a lease.
// Writing the key would make a lock permanent, and leaving it would lose an imported key.
/** @param {Names} names @param {Item[]} items @param {Map<string, Existing>} there */
function checkLasting({ title }, items, there) {
  for (const item of items) {
    const old = there.get(item.key);
    if (item.dir || item.ttl || item.expires || !old || !sameBytes(old, item)) continue;
    if (old.expiration || old.lease) throw new Error(`${title(item.key)} has that value already, but expires. Remove its TTL first.`);
  }
}

// ttlNote says so if a directory expires in the source, but is there already and stays permanent.
/** @param {Names} names @param {Item[]} items @param {Map<string, Existing>} there */
function ttlNote({ title }, items, there) {
  const dir = items.find((item) => item.dir && item.ttl && there.has(item.key) && !there.get(item.key)?.expiration);
  return dir ? `The directory ${title(dir.key)} exists already, so it does not get the TTL of its source. ` : '';
}

// checkTree throws if a key with a value would have keys below it. Its keys are bytes.
/** @param {Item[]} old @param {Item[]} added */
function checkTree(old, added) {
  const dirs = new Set([...old, ...added].flatMap(({ key }) => above(key)));
  /** @param {Item} item */
  const isBoth = ({ key, dir }) => !dir && dirs.has(key);
  const [inTheWay, both] = [old.find(isBoth), added.find(isBoth)];
  if (inTheWay) throw new Error(`${readable(inTheWay.key)} is a key with a value, so it cannot be a directory.`);
  if (both) throw new Error(`${readable(both.key)} cannot be both a directory and a key with a value.`);
}

// checkShared checks that v2 can represent the v3 keys that go into a shared directory.
/** @param {Write[]} changes @param {Surroundings} surroundings */
function checkShared(changes, { files, isShared }) {
  const added = changes.filter(({ key }) => isShared(key));
  const unfit = added.find(({ key, bytes = new Uint8Array() }) => !pathInV2({ key }) || toText(bytes) === null);
  if (unfit) throw new Error(`${readable(unfit.key)} would be shared with v2, so it needs a clean path and a value in UTF-8.`);
  checkTree(files.map((key) => ({ key })), added);
}

// effectOf says what a write does to the life of its key. A v3 key keeps its lease.
/** @param {Api} api @param {Write} change @param {Map<string, Existing>} there @param {Surroundings} surroundings */
function effectOf({ names }, { key, ttl }, there, { expiresAbove, expiresInShare }) {
  const [old, bytes] = [there.get(key), names.asBytes(key)];
  const effects = [];
  if (ttl) effects.push(`expires in ${duration(ttl)}`);
  else if (old?.expiration) effects.push('loses its TTL');
  else if (expiresInShare(bytes) && !old?.lease) effects.push('loses the TTL or lease that it has in the other API');
  const inTimedDir = expiresAbove(bytes) || above(key).some((dir) => there.get(dir)?.expiration);
  if (inTimedDir) effects.push('expires with its directory');
  return effects.join(', ');
}

// planOf works out what the form asks for: an import if it has a file, else a copy.
/** @type {(api: Api, dir: string, fields: {to: string, file?: File}) => Promise<Plan>} */
export async function planOf(api, dir, fields) {
  const { names } = api;
  const bulk = await api.loadBulk();
  const to = fields.file ? dir : bulk.directory(nameField(names, dir).keyOf(fields.to));
  if (!fields.file && names.isBelow(names.inside(to), dir)) {
    throw new Error('A directory cannot be copied into itself.');
  }
  const json = fields.file && parseFile(await fields.file.arrayBuffer());
  const missing = checkAnswer(json);
  const { items, note } = fields.file ? bulk.fromFile(json, to) : await bulk.fromDirectory(dir, to);
  const nodes = await bulk.existing(to, items);
  const there = byKey(nodes);
  const changes = changesOf(names, items, there);
  if (fields.file) checkLasting(names, items, there);
  const barred = await unwritable(api, changes.map(({ key, dir: isDir }) => (isDir ? names.inside(key) : key)));
  if (barred) throw new Error(`You may not change ${names.title(barred)}.`);
  const found = await surroundingsOf(api, to).catch(() => null); // the user may lack rights in the other API
  const surroundings = found ?? none;
  /** @param {Item} item */
  const inBytes = (item) => ({ ...item, key: names.asBytes(item.key) });
  if (api.version === 'v2') checkTree(nodes.map(inBytes), changes.map(inBytes));
  else checkShared(changes, surroundings);
  return {
    changes: changes.map((change) => ({ ...change, effect: effectOf(api, change, there, surroundings) })),
    note: missing + ttlNote(names, items, there) + note + (found ? '' : unseenNote),
  };
}
