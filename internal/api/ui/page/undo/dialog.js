// The dialogs of an undo, for both APIs.
import { html, useLayoutEffect, useState } from 'preact';
import { ApiError, now, permitsAll, unwritable } from '../api.js';
import { Dialog } from '../dialogs.js';
import { readable, toName, visible } from '../escapes.js';
import { useCurrent } from '../live.js';
import { isAbort } from '../outcome.js';
import { commonDirectory } from '../v3/names.js';
import { apply } from './apply.js';
import { TooLarge, checkSize } from './limits.js';
import { above, moment } from './past.js';
import { byKey, planOf } from './plan.js';
import { Preview, changeCount, outcomeOf } from './preview.js';
import { around, changedBy, commandFor, covers, joined, nameOf, outermostOf, scopeOf, titleOf } from './scopes.js';

/**
 * @typedef {{scopes: Scope[], before: number, when: string, line?: Line}} Target when is before in
 *   words, and line is the change at before
 * @typedef {{scope: Scope, text: string, complete: boolean, back: Target | null}} Outcome back undoes the undo
 */

// checkRights throws if the user may not make all steps.
/** @param {Api} api @param {Step[]} steps */
async function checkRights(api, steps) {
  const keys = steps.map(({ key, then, now }) => (
    api.version === 'v2' ? toName(key) + ((then ?? now)?.dir ? '/' : '') : key));
  const barred = await unwritable(api, keys);
  if (barred) throw new Error(`You may not change ${readable(steps[keys.indexOf(barred)].key)}.`);
}

// readShared reads a directory for several scopes in it. It throws if the directory is unreadable or too large.
/** @type {(api: Api, dir: Scope, index: number, signal: AbortSignal) => Promise<States>} */
async function readShared(api, dir, index, signal) {
  const name = nameOf(api, dir);
  if (!permitsAll(api.session.grants, api.names.inside(name))) throw new ApiError(401, {}); // a refusal would be recorded
  checkSize(await api.count(name).catch(() => ({}))); // the directory may be gone
  return (await api.loadUndo()).read(dir, index, signal);
}

// statesOf yields each of some scopes at an index and now. In v2, each read of the past is a replay of the log, so
// the scopes share one read of their directory, or else one for each subdirectory. That read may lack a hidden
// scope, and would not report a scope that is below a key now.
/** @type {(api: Api, parts: Scope[], index: number, signal: AbortSignal) => AsyncGenerator<States>} */
async function* statesOf(api, parts, index, signal) {
  signal.throwIfAborted();
  if (parts.length === 1) return yield (await api.loadUndo()).read(parts[0], index, signal);
  const depth = commonDirectory(parts).length;
  const { then, now } = await readShared(api, around(api, parts), index, signal).catch(() => null) ?? {};
  const [was, is] = [then, now].map((state) => Map.groupBy(state?.nodes ?? [], outermostOf(api, parts)));
  const files = byKey(now?.nodes.filter((node) => !node.dir) ?? []);
  const rest = [];
  for (const part of parts) {
    if (!then || !now || part.key.includes('/_', depth - 1) || above(part.key).some((dir) => files.has(dir))) rest.push(part);
    else yield { then: { ...then, nodes: was.get(part) ?? [] }, now: { ...now, nodes: is.get(part) ?? [] } };
  }
  for (const group of Map.groupBy(rest, ({ key }) => key.slice(depth).replace(/\/.*/s, '/')).values()) {
    yield* statesOf(api, group, index, signal);
  }
}

// planFor compares a scope before an index or revision with how it is now, at the plan's index.
/** @param {Api} api @param {Scope} scope @param {number} before @param {AbortSignal} signal */
async function planFor(api, { also, unlisted, ...first }, before, signal) {
  if (unlisted) throw unlisted;
  checkSize({ keys: also?.length });
  const { emptiedBy } = await api.loadUndo();
  /** @type {(ReturnType<typeof planOf> & States)[]} */
  const plans = [];
  let bytes = 0;
  for await (const { then, now } of statesOf(api, [first, ...also ?? []], before - 1, signal)) {
    if (also) checkSize({ bytes: bytes += JSON.stringify([then.nodes, now.nodes]).length });
    plans.push({ ...planOf(then, now), then, now });
  }
  const [{ then, now }] = plans;
  const steps = plans.flatMap((plan) => plan.steps);
  if (also && emptiedBy) steps.push(...await emptiedBy(api, steps, then.index, signal));
  await checkRights(api, steps);
  /** @param {'then' | 'now'} state a renamed key has a name in each, and counts once */
  const keptIn = (state) => plans.reduce((sum, plan) => sum + (plan[state].nodes.length && plan.kept), 0);
  return {
    steps: steps.sort((a, b) => Number(!!a.then) - Number(!!b.then)), kept: Math.max(keptIn('then'), keptIn('now')),
    sharedSince: plans.reduce((sum, plan) => sum + plan.sharedSince, 0), index: now.index, lacksHidden: now.lacksHidden,
  };
}

// scopesFor returns the choices for a line. If its transaction has changed other keys too, they are the whole
// transaction, the line's own scope, and the transaction together with the shown directory.
/** @type {(api: Api, target: Target, signal: AbortSignal) => Promise<{scopes: Scope[], widened?: boolean}>} */
async function scopesFor(api, { scopes, line }, signal) {
  if (!line) return { scopes };
  const own = changedBy(line);
  const { keys, unlisted } = await (await api.loadUndo()).changedAt(scopes[0], line.index, signal);
  if (unlisted) return { scopes: [{ ...scopes[0], unlisted }, scopes[0]], widened: true };
  const others = [...new Set(keys)].map((key) => ({ key })).filter((other) => !own || !covers(api, own, other));
  if (!others.length) return { scopes };
  const parts = own ? [own, ...others] : others;
  const wider = scopes.filter((scope) => !outermostOf(api, parts)(scope)).map((scope) => joined(api, [scope, ...parts]));
  const all = [joined(api, parts), scopes[0], ...wider];
  return { scopes: all.filter((scope, i) => all.findIndex((one) => titleOf(one) === titleOf(scope)) === i), widened: true };
}

// Undo shows what it would change, and then writes that. Closing the dialog stops the writes.
// report is called when the last one has ended.
/** @param {Target & {api: Api, close(): void, report(outcome: Outcome): void}} props */
export function Undo({ api, close, report, ...target }) {
  const { before, when } = target;
  const found = useCurrent({ read: (signal) => scopesFor(api, target, signal) }, []);
  const { scopes = [], widened } = found.answer ?? {};
  const [choice, choose] = useState({ at: 0 }); // each click makes another object, and so a new plan
  const scope = scopes[choice.at] ?? target.scopes[0];
  /** @param {AbortSignal} signal */
  const read = async (signal) => found.answer && { choice, plan: await planFor(api, scope, before, signal) };
  const { answer, error = found.error } = useCurrent({ read, retry: 0 }, [found.answer, choice]);
  const plan = answer?.choice === choice ? answer.plan : undefined;
  const [progress, setProgress] = useState(-1); // steps behind it, once it has begun
  const count = plan?.steps.length ?? 0;

  /** @param {Fields} _ @param {AbortSignal} signal */
  async function write(_, signal) {
    if (!plan) return;
    /** @type {Fate[]} */
    const fates = [];
    /** @type {Failure | undefined} */
    let failure;
    setProgress(0);
    try {
      for await (const some of apply(await api.loadUndo(), plan.steps, signal)) {
        fates.push(...some);
        setProgress(fates.length);
      }
    } catch (error) {
      failure = error;
    }
    const made = fates.filter(({ fate }) => fate === 'done').length;
    const unknown = !!failure?.unknown;
    const stopped = failure ? `Stopped${isAbort(failure) ? '' : ': ' + visible(failure.message)}. ` : '';
    const back = made || unknown ? { scopes: [scope], before: plan.index + 1, when: 'before the undo' } : null;
    report({ scope, text: stopped + outcomeOf(plan, fates, unknown), complete: made === count, back });
  }

  const writing = progress >= 0;
  // The focus begins on the sentence, so that a second Enter confirms nothing unseen.
  return html`
    <${Dialog} title="Undo" action=${count ? `Make ${changeCount(count)}` : ''} close=${close} submit=${write} done=${close}
      writes cancel=${writing ? 'Stop' : count || !plan && !error ? 'Cancel' : 'Close'}>
      <p tabindex="-1" autofocus>Put <strong><bdi>${titleOf(scope)}</bdi></strong> back as it was ${when}.
        ${' '}That also undoes all later changes there.</p>
      ${widened && html`<p>That change was part of a transaction. The first choice undoes all of it.</p>`}
      ${scopes.length > 1 && html`<${Choice} scopes=${scopes} chosen=${scope} choose=${choose} disabled=${writing} />`}
      ${!plan && !error && html`<p role="status">Comparing…</p>`}
      ${error && html`<${Refusal} error=${error} ...${commandFor(api, scope, before)} />`}
      ${plan && html`<${Preview} api=${api} ...${plan} />`}
      ${writing && html`<label>${progress} of ${count} <progress value=${progress} max=${count}></progress></label>`}
    <//>`;
}

// wasRemoved reports whether the server's history has the removal of a key or directory at an index.
/** @param {Api} api @param {Removal} removal @param {AbortSignal} signal */
export async function wasRemoved(api, { name, index }, signal) {
  const { exists } = await api.loadUndo();
  return await exists(scopeOf(api, name), index - 1, signal) && !await exists(scopeOf(api, name), index, signal);
}

// UndoRemoval is the undo of a key or directory that the page has removed.
/** @param {{api: Api, name: string}} props */
export const UndoRemoval = ({ name, ...props }) => html`
  <${Undo} ...${props} scopes=${[scopeOf(props.api, name)]} when="before you removed it" />`;

/** @param {{scopes: Scope[], chosen: Scope, disabled: boolean, choose(choice: {at: number}): void}} props */
const Choice = ({ scopes, chosen, disabled, choose }) => html`
  <fieldset aria-label="What to put back" disabled=${disabled}>${scopes.map((scope, at) => html`
    <label><input type="radio" name="scope" checked=${scope === chosen} onChange=${() => choose({ at })} />
      ${' '}<bdi>${titleOf(scope)}</bdi></label>`)}</fieldset>`;

/** @param {{error: Failure, command: string, wider: boolean}} props */
function Refusal({ error, command, wider }) {
  if (error.denied) return html`<p class="bad" role="alert">You may not read all that this undo needs. Sign in as root.</p>`;
  if (!(error instanceof TooLarge)) return html`<p class="bad" role="alert">${visible(error.message)}</p>`;
  return html`
    <p role="alert">${error.message} Run this instead:</p>
    <pre class="command" tabindex="0" role="group" aria-label="Command">${command}</pre>
    <p>${wider && 'It may cover more keys than you chose here. '}It shows what would change, and asks.${' '}
      <a href="manual/backup.md#undo-a-deletion" target="_blank">More</a></p>`;
}

const proposed = 10 * 60 * 1000; // ms ago

// localTime writes a time as an input of the type datetime-local has it.
/** @param {number} ms */
const localTime = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60000).toISOString().slice(0, 19);

// targetAt returns the target of an undo that goes back to a time.
/** @type {(api: Api, scope: Scope, date: Date) => Promise<Target>} */
async function targetAt(api, scope, date) {
  const { index, revision } = await moment(api.request, 'time=' + date.toISOString());
  const before = (api.version === 'v2' ? index : revision) + 1;
  if (before === 1 && api.version === 'v3') throw new Error('There were no v3 keys yet at that time.');
  return { scopes: [scope], before, when: `on ${date.toLocaleString()}` };
}

// AskTime asks for the time to go back to, for when the history has no line to begin with. If the past
// does not reach back to the usual proposal, it proposes the present.
/** @param {{api: Api, scope: Scope, close(): void, chosen(target: Target): void}} props */
export function AskTime({ api, scope, close, chosen }) {
  const [first, setFirst] = useState(() => localTime(now() - proposed));
  useLayoutEffect(() => {
    targetAt(api, scope, new Date(first)).catch(() => setFirst(localTime(now() + 1000))); // localTime rounds down
  }, []);
  /** @param {Fields} fields */
  const find = ({ time }) => targetAt(api, scope, new Date(time));
  return html`
    <${Dialog} title="Go back to a time" action="Show what would change" close=${close} submit=${find} done=${chosen}>
      <label>Time, in your time zone
        <input name="time" type="datetime-local" step="1" defaultValue=${first} required autofocus /></label>
    <//>`;
}
