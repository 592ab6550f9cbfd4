// Collects the lines of a history. The members' records have time and user, but are only for root and
// may end early. Events and earlier states fill in for them.
import { codes } from '../api.js';
import { forURL, toBytes } from '../escapes.js';
import { covers, scopeOf } from '../undo/scopes.js';
import { askAsRoot } from './common.js';
import { Versions } from './versions.js';

const linesPerRead = 10; // a line that has to be read from an earlier state counts as so many
export const maxLines = 1000; // that the server sends

/**
 * @typedef {{dir: boolean, missing: boolean, last: number, refusal?: Failure, signal: AbortSignal}} Options
 * @typedef {{records: Line[], gaps?: Gap[], omitted?: number}} Records
 * @typedef {Records & {refusals?: Records, error?: Failure, versions: Versions, older?: boolean, wrong?: string}} Answer
 *   older: there are more, uncounted
 */

// recordsOf returns the last changes or refusals in a scope, the newest first. A v3 key that is missing
// may have been meant as a directory.
/** @type {(api: Api, scope: Scope, options: Options, refused: boolean) => Promise<Records>} */
async function recordsOf(api, scope, { missing, last, refusal, signal }, refused) {
  if (refusal) throw refusal; // a refused password counts as a guess
  // The server knows directories, not prefixes, and takes "/" for all keys. So it may tell more.
  const key = scope.prefix ? scope.key.replace(/[^/]*$/, '') || '/' : scope.key;
  const recursive = api.version === 'v2' || !!scope.prefix || missing;
  const query = `key=${forURL(key)}&api=${api.version}&recursive=${recursive}&refused=${refused}&last=${refused ? maxLines : last}`;
  const { records, ...rest } = await askAsRoot(api, '/v2/history?' + query, signal);
  /** @param {Line} line */
  const belongs = (line) => (line.action === 'refused') === refused // a member of 1.15.0 sends both kinds
    && (!scope.prefix || !line.key || line.rangeEnd || covers(api, scope, { key: toBytes(line.key, line.key64) }));
  return { ...rest, records: (records ?? []).filter(belongs).reverse() };
}

/** @type {(action: string, key: string, node: KeyNode) => Line} */
const unrecorded = (action, key, { modifiedIndex: index, dir }) => (
  { action, index, key, key64: btoa(key), recursive: dir, unknownClient: true, time: '', api: '', user: '', address: '', member: '' });

// historyOf yields the lines about a key or directory, and again whenever it has found an older one.
/** @type {(api: Api, name: string, options: Options) => AsyncGenerator<Answer>} */
export async function* historyOf(api, name, options) {
  const { dir, last, signal } = options;
  const scope = scopeOf(api, name);
  /** @type {[Omit<Answer, 'versions'>, Change[] | undefined]} */
  const [found, events = []] = await Promise.all([
    recordsOf(api, scope, options, false)
      .then(async (changes) => ({ ...changes, refusals: await recordsOf(api, scope, options, true) }))
      .catch((error) => ({ records: [], error })),
    api.remembered?.(name, dir, signal).catch(() => []),
  ]);
  const answer = { ...found, versions: new Versions(api, events, signal) };
  if (!found.records.length) {
    answer.records = events.slice(-last).reverse().map(({ action, node }) => unrecorded(action, toBytes(node.key, node.key64), node));
    answer.omitted ||= Math.max(0, events.length - last);
  }
  if (dir || answer.omitted) return yield answer;
  try {
    for (let left = last / linesPerRead; ; left--) {
      if (answer.records.length) yield answer;
      const oldest = answer.records.at(-1)?.index ?? Infinity;
      const node = await answer.versions.before(scope.key, oldest);
      if (!node || node.dir || !left) return yield { ...answer, older: !!node && !node.dir };
      answer.records = [...answer.records, unrecorded('set', scope.key, node)];
    }
  } catch (error) {
    yield { ...answer, wrong: error.code === codes.historyCleared ? '' : error.message };
  }
}
