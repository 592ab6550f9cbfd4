// The value in a line of the history.
import { html, useEffect, useRef, useState } from 'preact';
import { codes } from '../api.js';
import { maxShown, pretty, size } from '../text.js';
import { difference, drawn, shorten } from '../undo/difference.js';

const maxStart = 120; // characters of a value that is compared with none

/**
 * @typedef {{api: Api, versions: import('./versions.js').Versions, name: string, index: number, next(): number,
 *   ends: boolean, use: false | ((text: string) => void)}} Props name is bytes; ends: the line has removed the key
 * @typedef {{pieces?: import('../undo/difference.js').Piece[], text?: string, note?: string, why?: string}} Shown
 */

/** @type {(props: Props) => Promise<Shown>} */
async function describe({ api, versions, name, index, next, ends }) {
  const [node, old] = await Promise.all(ends ? [versions.before(name, index)]
    : [versions.written(name, index, next()), versions.before(name, index).catch(() => null)]);
  if (!node || node.dir) return {};
  const { text, bytes } = api.decode(node);
  if (text === null) return { note: `not text, ${size(bytes.length)}` };
  const before = old && !old.dir ? api.decode(old).text : null;
  const pieces = before !== null && before !== text ? difference(before, text)
    : [{ sign: ends ? '-' : ' ', text: shorten(text, maxStart, 0) }];
  if (bytes.length > maxShown) return { pieces, note: size(bytes.length) };
  return { pieces, text, note: !text ? 'empty' : before === text ? 'as before' : '' };
}

/** @type {(error: Failure) => Shown} */
const lacking = ({ code, message }) => (
  { note: code === codes.historyCleared ? 'no longer kept' : 'could not be read', why: message });

// Value is read when it comes into view. It shows what the line has changed, and all of it on request.
/** @param {Props} props */
export function Value(props) {
  /** @type {Ref<HTMLElement>} */
  const box = useRef();
  const [{ pieces, text, note, why }, setShown] = useState(/** @type {Shown} */ ({ note: '…' }));
  const [whole, setWhole] = useState(false);
  useEffect(() => {
    if (pieces) return undefined;
    const observer = new IntersectionObserver((entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      observer.disconnect();
      describe(props).catch(lacking).then((shown) => props.versions.signal.aborted || setShown(shown));
    });
    observer.observe(box.current);
    return () => observer.disconnect();
  }, [props.versions]);
  const { use } = props;
  const cut = !!text && pieces?.filter(({ sign }) => props.ends || sign !== '-').map((piece) => piece.text).join('') !== text;
  return html`
    <div ref=${box}>
      ${pieces && html`<bdi class="value difference">${drawn(pieces)}</bdi>`}
      ${note && html` <i class="dim" title=${why}>${note}</i>`}
      <div class="links">
        ${cut && html`<button aria-expanded=${whole} onClick=${() => setWhole(!whole)}>Whole value</button>`}
        ${use && text !== undefined && html`<button onClick=${() => use(text)}>Edit this one</button>`}
      </div>
      ${whole && text && html`<pre tabindex="0">${pretty(text) ?? text}</pre>`}
    </div>`;
}
