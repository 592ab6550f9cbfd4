// A service stays registered by renewing the TTL of its key. In v2 each renewal gives the key a new
// index but makes no event, so the index that the page knows is usually out of date.
import { useRef } from 'preact';
import { codes, visit } from './api.js';
import { sameBytes } from './text.js';

const maxAttempts = 5;

/** @param {KeyNode} node */
const expires = (node) => !!(node.expiration || node.lease);

/** @type {(seen: Decoded, now: Decoded) => boolean} */
const isRenewal = (seen, now) => !now.dir && expires(seen) === expires(now) && sameBytes(seen, now);

// despiteRenewals calls write, whose condition is the index of the node that it gets. If that condition
// fails although the key still has the value that the user has seen, it tries again with the current node.
// A sign-in ends the attempts, because the next one would be sent as the new user.
/** @type {<T>(read: Api['read'], seen: Decoded, write: (node: Decoded) => Promise<T>) => Promise<T>} */
export async function despiteRenewals(read, seen, write) {
  const sentIn = visit;
  for (let attempt = 1, node = seen; ; attempt++) {
    try {
      return await write(node);
    } catch (error) {
      if (error.code !== codes.compareFailed || attempt === maxAttempts) throw error;
      const now = await read(seen.key).catch(() => null);
      if (!now || !isRenewal(seen, now) || sentIn !== visit) throw error;
      node = now;
    }
  }
}

// useSeen is despiteRenewals for a dialog, whose user has seen the key as it was when the dialog opened.
// After a refusal the key is read again, so that the next attempt is about its current value.
/** @type {(edit: Editing & {node: Decoded}) => <T>(write: (node: Decoded) => Promise<T>) => Promise<T>} */
export function useSeen(edit) {
  const seen = useRef(edit.node);
  return (write) => despiteRenewals(edit.api.read, seen.current, write).catch(async (error) => {
    if (error.refused) await edit.read().catch(() => {});
    seen.current = edit.node;
    throw error;
  });
}
