// Lists and searches with the start of each value. The v3 API sends only whole values and cannot tell
// their sizes, so they are read a few at a time. ../api.js describes the exported functions.
import { now } from '../api.js';
import { briefOf } from '../excerpt.js';
import { renewalPause } from '../text.js';
import { ask, decode, list, nodeOf, range } from './api.js';
import { prefixOf, typed } from './names.js';

const few = 5; // values in one answer, while their sizes are unknown
const maxBytes = 4 << 20; // of values, after which a page does without the others
const maxNames = 5000; // in one answer of a search
const maxValues = 250;

/** @type {Api['contents']} */
export async function contents(dir, { from, limit, known }) {
  const prefix = prefixOf(dir);
  const whole = !from && await range(prefix, { limit, keys_only: true });
  const part = whole && !whole.more ? { nodes: (whole.kvs ?? []).map(nodeOf), next: '' }
    : await list(prefix, from || prefix, limit + 1);
  /** @type {Entry | undefined} */
  const beyond = part.nodes[limit];
  const next = !beyond ? part.next : beyond.dir ? prefixOf(beyond.key) : beyond.key;
  return { nodes: await withExpirations(await withExcerpts(part.nodes.slice(0, limit), known)), next };
}

/** @type {(nodes: Entry[], known: Brief[]) => Promise<Brief[]>} */
async function withExcerpts(nodes, known) {
  const briefs = new Map(known.filter((node) => !node.dir).map((node) => [node.key, node]));
  const changed = nodes.filter((node) => !node.dir && briefs.get(node.key)?.modifiedIndex !== node.modifiedIndex);
  for (const { key } of changed) briefs.delete(key);
  for (let bytes = 0; changed.length && bytes < maxBytes;) {
    const success = changed.splice(0, few).map(({ key }) => ({ request_range: { key: btoa(key) } }));
    for (const { response_range: { kvs } } of (await ask('kv/txn', { success })).responses) {
      if (!kvs) continue; // it was removed meanwhile
      const node = decode(nodeOf(kvs[0]));
      bytes += node.bytes.length;
      briefs.set(node.key, briefOf(node));
    }
  }
  return nodes.map((node) => briefs.get(node.key) ?? node);
}

// withExpirations asks for the leases that may have been renewed. A user may be refused a lease
// that other keys have too.
/** @type {(nodes: Brief[]) => Promise<Brief[]>} */
async function withExpirations(nodes) {
  const stale = nodes.filter((node) => node.lease && now() - (node.askedAt ?? -Infinity) >= renewalPause(node));
  const ends = new Map(await Promise.all([...new Set(stale.map((node) => node.lease))].map(async (ID) => {
    const expiration = await ask('lease/timetolive', { ID }).then(
      ({ TTL = 0 }) => new Date(now() + 1000 * TTL).toISOString(), () => undefined);
    return /** @type {const} */ ([ID, { expiration, askedAt: now() }]);
  })));
  return nodes.map((node) => ({ ...node, ...ends.get(node.lease) }));
}

// find reads all names or values, because the server does not search. A key matches as if it began with a slash.
/** @type {Api['find']} */
export async function* find(dir, text, { values }) {
  const prefix = prefixOf(dir);
  const wanted = text.toLowerCase();
  const decoder = new TextDecoder();
  for (let from = prefix, limit = values ? few : maxNames; ;) {
    const { kvs = [], more } = await range(prefix, { from, limit, keys_only: !values });
    const nodes = kvs.map(nodeOf);
    if (values) {
      const all = nodes.map(decode);
      yield all.filter(({ bytes }) => decoder.decode(bytes).toLowerCase().includes(wanted)).map((node) => briefOf(node, wanted));
      const largest = Math.max(1, ...all.map(({ bytes }) => bytes.length));
      limit = Math.min(2 * limit, maxValues, Math.ceil(maxBytes / largest));
    } else yield nodes.filter(({ key }) => typed(key).replace(/^\/?/, '/').toLowerCase().includes(wanted));
    if (!more || !nodes.length) return;
    from = nodes[nodes.length - 1].key + '\0';
  }
}
