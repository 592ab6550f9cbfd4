// Reads and writes whole directories of the v2 API, for export, copy and import. v3/bulk.js has
// functions of the same names. A note is a sentence for the user, or empty.
import { flatten, isV3Export } from './answers.js';
import { checkPath, codes, decode, keyURL, makeDir, parse, read, request, withHidden, write } from './api.js';
import { itemsBelow, itemsIn } from './items.js';
import { fromText, inside } from './names.js';
import { despiteRenewals } from './renewals.js';
import { hiddenNote } from './text.js';

// readAll asks for a directory and everything below it, with hidden keys if the user may list them.
/** @param {string} dir */
async function readAll(dir) {
  const query = { recursive: true, sorted: true, encoding: 'base64' };
  const { answer, lacksHidden } = await withHidden((hidden) => request(keyURL(inside(dir), { ...query, hidden })));
  return { response: answer, note: lacksHidden ? hiddenNote : '' };
}

// exportOf returns the file that `pando export` writes.
/** @type {Bulk['exportOf']} */
export async function exportOf(dir) {
  const { response, note } = await readAll(dir);
  return { blob: await response.blob(), note };
}

// directory is the directory that the user means by a key.
/** @type {Rename} */
export const directory = (key) => key;

// placed gives each item its key in a directory.
/** @type {(items: Named[], dir: string) => Item[]} */
const placed = (items, dir) => items.map((item) => {
  const key = fromText(`${dir}/${item.name}`);
  checkPath(key);
  return { ...item, key };
});

// fromDirectory returns the items of a copy, each with its new key.
/** @type {Bulk['fromDirectory']} */
export async function fromDirectory(from, to) {
  const { response, note } = await readAll(from);
  return { items: placed(itemsBelow((await response.json()).node), to), note };
}

// fromFile returns the items of an import, each with its key.
/** @type {Bulk['fromFile']} */
export function fromFile(json, to) {
  if (isV3Export(json)) throw new Error('This file has v3 keys. Import it under “v3 keys”.');
  return { items: placed(itemsIn(json), to), note: '' };
}

// existing returns the nodes that a write to a directory may replace.
/** @type {Bulk['existing']} */
export async function existing(dir) {
  try {
    const { response } = await readAll(dir);
    return flatten({ key: dir, ...parse(await response.text()).node }).map(decode);
  } catch (error) {
    if (error.code === codes.notFound) return [];
    if (error.code === codes.notADirectory) return [{ key: error.cause, modifiedIndex: 0 }];
    throw error;
  }
}

// writeAll writes changes in their order, and yields {written: count} after each request. If a key
// is no longer as the preview found it, it yields {stale: key} instead.
/** @type {Bulk['writeAll']} */
export async function* writeAll(changes, signal) {
  for (const { key, dir, bytes = '', ttl, replaces } of changes) {
    try {
      if (dir) await makeDir(key, ttl, signal);
      else if (!replaces) await write(key, bytes, { prevExist: false }, ttl, signal);
      else await despiteRenewals(read, decode(replaces), (now) => write(key, bytes, { prevIndex: now.modifiedIndex }, ttl, signal));
    } catch (error) {
      if (![codes.exists, codes.compareFailed, codes.notFound].includes(error.code)) throw error;
      if (!dir) return yield { stale: key };
    }
    yield { written: 1 };
  }
}
