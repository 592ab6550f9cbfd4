// From two states to the writes that lead from one to the other, for both APIs.
// internal/cli/undo/plan_test.go holds this planner and that of the command line to the same cases.
import { above, shares } from './past.js';

/** @type {<T extends {key: string}>(nodes: T[]) => Map<string, T>} */
export const byKey = (nodes) => new Map(nodes.map((node) => [node.key, node]));

/** @type {(a: KeyNode, b?: KeyNode) => boolean} */
const sameKind = (a, b) => !!b && !a.dir === !b.dir;

/** @type {(a: KeyNode, b?: KeyNode) => boolean} */
const sameValue = (a, b) => a.value === b?.value && a.value64 === b?.value64;

/** @type {(a: Step, b: Step) => number} */
const inOrder = (a, b) => (a.key < b.key ? -1 : 1);

// planOf returns the steps from now back to then, in the order of the preview: the removal of keys, then
// that of directories, the deepest first, and then the rest. kept counts the keys that expire in either
// state. They get no step, because an old lock must not come back. sharedSince counts the
// keys that stay because their directory has been shared since: the other API may have had them.
/** @type {(then: Snapshot, now: Snapshot) => {steps: Step[], kept: number, sharedSince: number}} */
export function planOf(then, now) {
  const [was, is] = [byKey(then.nodes), byKey(now.nodes)];
  /** @param {KeyNode} node */
  const expires = ({ key }) => then.expires(key) || now.expires(key);
  const copies = new Set(now.nodes.filter((node) => !node.dir && !expires(node) && !sameKind(node, was.get(node.key)) &&
    shares(now, node.key) && !shares(then, node.key)));
  /** @param {KeyNode} node */
  const stays = (node) => expires(node) || copies.has(node);
  const staying = new Set(now.nodes.filter(stays).flatMap(({ key }) => above(key)).filter((key) => is.get(key)?.dir));
  /** @param {KeyNode} node */
  const blocked = (node) => !node.dir && staying.has(node.key);
  const kept = [...then.nodes, ...now.nodes].filter((node) => !node.dir && expires(node) || blocked(node));

  const removals = now.nodes
    .filter((node) => !stays(node) && !staying.has(node.key) && !sameKind(node, was.get(node.key)))
    .map((node) => ({ key: node.key, now: node }));
  const taken = byKey([...copies]); // a key that stays leaves no room for a directory
  const wanted = then.nodes.filter((node) => !expires(node) && !blocked(node) && !taken.has(node.key));
  const filled = new Set(wanted.flatMap(({ key }) => above(key))); // writing a key makes its directories
  const writes = wanted.flatMap((node) => {
    const present = is.get(node.key);
    if (sameKind(node, present)) return sameValue(node, present) ? [] : [{ key: node.key, then: node, now: present }];
    return node.dir && filled.has(node.key) ? [] : [{ key: node.key, then: node }];
  });
  const steps = [
    ...removals.filter((step) => !step.now.dir).sort(inOrder),
    ...removals.filter((step) => step.now.dir).sort(inOrder).reverse(),
    ...writes.sort(inOrder),
  ];
  return { steps, kept: byKey(kept).size, sharedSince: copies.size };
}
