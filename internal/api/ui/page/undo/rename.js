// A rename is one transaction that removes a key and creates another with the same value. The history
// of the new name shows only the creation, and an undo of that half alone would leave neither name.
import { sameBytes } from '../text.js';
import { covers } from './scopes.js';

// renameOf returns the scope of both names if an index or revision has renamed some key to key, and
// otherwise null.
/** @type {(api: Api, key: string, index: number, signal: AbortSignal) => Promise<Scope | null>} */
export async function renameOf(api, key, index, signal) {
  const { removedWith, keyAt } = await api.loadUndo();
  const removed = await removedWith(key, index, signal);
  if (removed.length !== 1) return null;
  const old = await keyAt(removed[0], index - 1, signal);
  const created = await keyAt(key, index, signal);
  if (!old || !created || !sameBytes(api.decode(old), api.decode(created))) return null;
  const former = { key: removed[0] };
  return covers(api, former, { key }) ? former : { ...former, renamedTo: key };
}
