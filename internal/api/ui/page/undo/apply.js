// The order in which an undo writes, for both APIs. It is that of `pando undo`: swaps, creations, and then
// the rest. So a renamed key keeps one of its names, wherever the undo ends.
import { above } from './past.js';

// maxRefusals is after how many an undo gives up. One value that is too large must not keep the others
// away, but without room there is no point in going on.
const maxRefusals = 20;

/** @typedef {{removals: Step[], creations: Step[]}} Swap a key and a directory that change places */

/** @param {Step} step */
const creates = (step) => !step.now;
/** @param {Step} step */
const removes = (step) => !step.then;
/** @param {Step} step */
export const sizeOf = ({ then }) => (then?.value ?? then?.value64 ?? '').length;
/** @type {(steps: Step[], fate: Fate['fate']) => Fate[]} */
const allWith = (steps, fate) => steps.map((step) => ({ step, fate }));

// swapsIn finds the removals that are in the way of creations: a key with a value can have none below it.
/** @type {(steps: Step[]) => Swap[]} */
function swapsIn(steps) {
  const comeOrGo = steps.filter((step) => creates(step) || removes(step));
  const files = new Set(comeOrGo.filter(({ then, now }) => !(then ?? now)?.dir).map(({ key }) => key));
  /** @type {Map<string, Swap>} */
  const places = new Map();
  for (const step of comeOrGo) {
    const top = [...above(step.key), step.key].find((key) => files.has(key));
    if (top === undefined) continue;
    const place = places.get(top) ?? { removals: [], creations: [] };
    places.set(top, place);
    (creates(step) ? place.creations : place.removals).push(step);
  }
  return [...places.values()].filter(({ removals, creations }) => removals.length && creations.length);
}

// swap removes what is in the way, and creates the largest of the new keys, which the server is the most
// likely to refuse. If any of that fails, it puts the removed keys back, and gives up the other creations.
/** @type {(undo: Undo, swap: Swap, signal: AbortSignal) => AsyncGenerator<Fate[]>} */
async function* swap(undo, { removals, creations }, signal) {
  const largest = creations.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a));
  /** @type {Fate[]} */
  const fates = [];
  const failed = () => fates.filter(({ fate }) => fate !== 'done');
  try {
    for await (const some of undo.write(removals, signal)) fates.push(...some);
    if (!failed().length) for await (const some of undo.write([largest], signal)) fates.push(...some);
  } catch (error) {
    yield fates;
    throw error;
  }
  if (!failed().length) return yield fates;
  const removed = fates.filter(({ fate }) => fate === 'done').map(({ step }) => step);
  const lost = new Set(removed.map(({ key }) => key));
  try {
    for await (const some of undo.write(removed.toReversed().map(({ key, now }) => ({ key, then: now })), null)) {
      for (const { step, fate } of some) if (fate === 'done') lost.delete(step.key);
    }
  } finally {
    const untried = creations.filter((step) => !fates.some((one) => one.step === step));
    yield [...failed(), ...allWith(untried, 'kept'),
      ...removed.map((step) => /** @type {Fate} */ ({ step, fate: lost.has(step.key) ? 'done' : 'kept' }))];
  }
}

// apply makes the steps of a plan, and yields what has become of some at a time.
/** @type {(undo: Undo, steps: Step[], signal: AbortSignal) => AsyncGenerator<Fate[]>} */
export async function* apply(undo, steps, signal) {
  const open = new Set(steps);
  let refusals = 0;
  /** @param {AsyncGenerator<Fate[]>} writes */
  async function* noted(writes) {
    for await (const fates of writes) {
      yield fates;
      for (const { step, refusal } of fates) {
        open.delete(step);
        refusals += Number(!!refusal);
        if (refusals > maxRefusals) throw refusal;
      }
    }
  }
  for (const one of swapsIn(steps)) yield* noted(swap(undo, one, signal));
  yield* noted(undo.write([...open].filter(creates), signal));
  const rest = [...open];
  if (!refusals) return yield* noted(undo.write(rest, signal));
  yield allWith(rest.filter(removes), 'kept'); // any of them may be the other name of a refused key
  yield* noted(undo.write(rest.filter((step) => !removes(step)), signal));
}
