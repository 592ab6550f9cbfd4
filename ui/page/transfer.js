// The dialog that copies a directory or imports a file, for both APIs. It is loaded on first use.
import { html, useLayoutEffect, useRef, useState } from 'preact';
import { checkAnswer } from './answers.js';
import { Dialog } from './dialogs.js';
import { visible } from './escapes.js';
import { parseFile } from './json.js';
import { isAbort } from './outcome.js';
import { keyCount } from './text.js';

/** @param {Content} a @param {Content} b */
const same = ({ bytes: a }, { bytes: b }) => a === b || (a && a.length === b?.length && a.every((byte, i) => byte === b[i]));
/** @type {<T extends {key: string}>(all: T[]) => Map<string, T>} */
const byKey = (all) => new Map(all.map((one) => [one.key, one]));

// changesOf returns the items that differ from the nodes on the server. Each has the prevIndex of
// the node that it replaces, or 0.
/** @type {(items: Item[], nodes: (KeyNode & Content)[]) => Write[]} */
function changesOf(items, nodes) {
  const [there, wanted] = [byKey(nodes), byKey(items)];
  return items.flatMap((item) => {
    const last = wanted.get(item.key) ?? item;
    if (!same(last, item) || last.ttl !== item.ttl) throw new Error(`${item.key} is given twice.`);
    if (last !== item) return [];
    const old = there.get(item.key);
    if (old?.dir && !item.dir) throw new Error(`${item.key} is a directory, so it takes no value.`);
    if (old && (item.dir || same(old, item))) return [];
    return [{ ...item, prevIndex: old?.modifiedIndex ?? 0 }];
  });
}

// planOf works out what the form asks for: an import if it has a file, else a copy.
/** @type {(api: Api, dir: string, fields: {to: string, file?: File}) => Promise<Plan>} */
async function planOf({ names, loadBulk }, dir, fields) {
  const bulk = await loadBulk();
  const to = fields.file ? dir : bulk.directory(fields.to);
  if (!fields.file && names.isBelow(names.inside(to), dir)) {
    throw new Error('A directory cannot be copied into itself.');
  }
  const json = fields.file && parseFile(await fields.file.arrayBuffer());
  const missing = checkAnswer(json);
  const { items, note } = fields.file ? bulk.fromFile(json, to) : await bulk.fromDirectory(dir, to);
  return { changes: changesOf(items, await bulk.existing(to, items)), note: missing + note };
}

/** @param {number} count */
const wereWritten = (count, unknown = false) => (
  `${keyCount(count)} ${count === 1 ? 'was' : 'were'} written${unknown ? ', and perhaps more' : ''}.`);

// Transfer first shows what would change, and then writes it. Closing the dialog stops the writes.
// report gets a sentence about what was written.
/** @param {{api: Api, kind: string, name: string, close(): void, report(note: string): void}} props */
export function Transfer({ api, kind, name, close, report }) {
  const [plan, setPlan] = useState(/** @type {Plan | null} */ (null));
  const [progress, setProgress] = useState(0);

  /** @param {Plan} plan @param {AbortSignal} signal */
  async function write({ changes }, signal) {
    let count = 0;
    try {
      for await (const { written = 0, stale } of (await api.loadBulk()).writeAll(changes, signal)) {
        if (stale) throw new Error(`${api.names.title(stale)} is not as the preview found it`);
        count += written;
        setProgress(count);
      }
    } catch (error) {
      if (isAbort(error)) return report(`Cancelled. ${wereWritten(count)}`);
      setPlan(null); // another attempt needs another preview
      setProgress(0);
      throw new Error(`Stopped: ${error.message}. ${wereWritten(count, error.unknown)}`);
    }
    report(wereWritten(count));
  }

  const title = api.names.title(name) || 'all keys';
  const count = plan?.changes.length;
  const action = !plan ? 'Show what would change' : count ? `Write ${keyCount(count)}` : 'Close';
  /** @param {{to: string, file?: File}} fields @param {AbortSignal} signal */
  const submit = (fields, signal) => (plan ? write(plan, signal) : planOf(api, name, fields));
  return html`
    <${Dialog} title=${`${kind === 'copy' ? 'Copy' : 'Import into'} ${title}`} action=${action}
      close=${close} submit=${submit} done=${plan ? close : setPlan} writes=${!!plan}>
      <div hidden=${!!plan}><${kind === 'copy' ? Target : Source} title=${title} /></div>
      ${plan && html`<${Preview} names=${api.names} ...${plan} />`}
      ${progress > 0 && html`<progress value=${progress} max=${count}></progress>`}
    <//>`;
}

/** @param {{title: string}} props */
const Target = ({ title }) => html`
  <label>To <input name="to" defaultValue=${title.replace(/\/?$/, '-copy$&')} spellcheck="false"
    required autofocus /></label>`;

const Source = () => html`
  <label>File <input name="file" type="file" accept=".json,application/json" required
    autofocus /></label>
  <p class="dim">An export of a directory, or JSON of your own.</p>`;

const maxNew = 1000; // new keys that a preview lists

// listOf names every key that would be overwritten, and then the first new ones.
/** @param {Names} names @param {Write[]} changes */
function listOf(names, changes) {
  const added = changes.filter((change) => !change.prevIndex);
  const lines = [...changes.filter((change) => change.prevIndex), ...added.slice(0, maxNew)].map(
    ({ key, dir, prevIndex }) => `${prevIndex ? '~' : '+'} ${visible(names.title(key))}${dir ? '/' : ''}`);
  if (added.length > maxNew) lines.push(`+ ${added.length - maxNew} more`);
  return lines.join('\n');
}

/** @param {Plan & {names: Names}} props */
function Preview({ names, changes, note }) {
  const [list] = useState(() => listOf(names, changes));
  /** @type {Ref<HTMLElement | undefined>} */
  const box = useRef();
  useLayoutEffect(() => box.current?.focus(), []); // the field that had the focus is hidden now
  if (!list) return html`<p role="status">Nothing would change.</p>`;
  return html`
    <p role="status">New keys have +, keys that get another value have ~. Nothing is removed.</p>
    <pre tabindex="0" ref=${box}>${list}</pre>
    ${note && html`<p>${note}</p>`}`;
}
