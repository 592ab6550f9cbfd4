// The dialog that copies a directory or imports a file, for both APIs. It is loaded on first use.
import { html, useLayoutEffect, useRef, useState } from 'preact';
import { Dialog } from './dialogs.js';
import { nameField } from './namefield.js';
import { isAbort } from './outcome.js';
import { keyCount } from './text.js';
import { planOf } from './transferplan.js';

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
      throw new Error(`Stopped: ${error.message}. ${wereWritten(count, error.unknown)}`, { cause: error });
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
      <div hidden=${!!plan}><${kind === 'copy' ? Target : Source} ...${nameField(api.names, name)} /></div>
      ${plan && html`<${Preview} names=${api.names} ...${plan} />`}
      ${progress > 0 && html`<progress value=${progress} max=${count}></progress>`}
    <//>`;
}

/** @param {ReturnType<typeof nameField>} props */
const Target = ({ proposed, help }) => html`
  <label>To <input name="to" defaultValue=${proposed.replace(/\/?$/, '-copy$&')} spellcheck="false"
    required autofocus /></label>
  ${help}`;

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
    ({ key, dir, prevIndex, effect }) => `${prevIndex ? '~' : '+'} ${names.title(key)}${dir ? '/' : ''}${effect ? `  (${effect})` : ''}`);
  const unlisted = added.slice(maxNew);
  const expiring = unlisted.filter((change) => change.effect).length;
  if (unlisted.length) lines.push(`+ ${unlisted.length} more${expiring ? `  (${expiring} of them will expire)` : ''}`);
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
