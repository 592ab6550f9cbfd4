import { html, useEffect, useLayoutEffect, useRef, useState } from 'preact';
import { visibleName } from './escapes.js';

const rowHeight = matchMedia('(pointer: coarse)').matches ? 40 : 28; // as in style.css
const minHeight = 800; // px that are filled with rows, so most screens need no second render
const beyond = 10; // rows that are drawn above and below what can be seen

// idOf names a row for as long as it is shown, wherever it moves.
/** @param {Row} row */
const idOf = (row) => (row.node ? row.node.key : 'more:' + row.more);

// TreeView draws the rows that can be seen. Arrow keys move as in every tree, letters jump to a name.
/** @param {{tree: Tree, shares: string[], unsaved: string[], selected?: string, select(key: string): void, open(key: string, more?: boolean): void}} props */
export function TreeView({ tree, shares, unsaved, selected, select, open }) {
  /** @type {Ref<HTMLElement>} */
  const box = useRef();
  const [top, setTop] = useState(0);
  const [height, setHeight] = useState(minHeight);
  const [active, setActive] = useState('');
  const { names } = tree;
  const rows = tree.rows();
  const at = Math.max(0, rows.findIndex((row) => idOf(row) === active));
  const chosen = selected ? rows.findIndex((row) => row.node?.key === selected) : -1;
  const first = Math.max(0, Math.floor(top / rowHeight) - beyond);
  const last = Math.min(rows.length, Math.ceil((top + height) / rowHeight) + beyond);
  const measure = () => {
    setTop(box.current.scrollTop);
    setHeight(Math.max(minHeight, box.current.clientHeight));
  };

  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    if (chosen >= 0) moveTo(chosen);
  }, [selected, chosen >= 0]);
  useEffect(() => { // the next part of a directory comes when its end can be seen
    for (const row of rows.slice(first, last)) if (row.more) open(row.more, true);
  }, [rows.length, first, last]);

  /** @param {number} i */
  function moveTo(i) {
    i = Math.max(0, Math.min(i, rows.length - 1));
    if (!rows[i]) return;
    setActive(idOf(rows[i]));
    const el = box.current;
    if (i * rowHeight < el.scrollTop) el.scrollTop = i * rowHeight;
    const under = (i + 1) * rowHeight - el.clientHeight;
    if (under > el.scrollTop) el.scrollTop = under;
  }

  /** @param {Row} row */
  function act(row) {
    if (!row.node) return;
    if (row.node.dir && row.node.key === selected) open(row.node.key);
    else select(row.node.key); // which opens a directory
  }

  /** @param {KeyboardEvent} event */
  function pressed(event) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const row = rows[at];
    /** @type {Record<string, number>} */
    const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: 15, PageUp: -15, Home: -rows.length, End: rows.length };
    if (steps[event.key]) moveTo(at + steps[event.key]);
    else if (event.key === 'ArrowRight' && row?.node?.dir) row.open ? moveTo(at + 1) : open(row.node.key);
    else if (event.key === 'ArrowLeft' && row) leave(row);
    else if ((event.key === 'Enter' || event.key === ' ') && row) act(row);
    else if (event.key.length === 1) jump(event.key.toLowerCase());
    else return;
    event.preventDefault();
  }

  // leave closes a directory, or goes to the one above.
  /** @param {Row} row */
  function leave(row) {
    if (row.node && row.open) return open(row.node.key);
    const above = rows.findIndex((r) => r.node?.key === (row.node ? tree.above(row.node.key) : row.more));
    if (above >= 0) moveTo(above);
  }

  /** @param {string} letter */
  function jump(letter) {
    /** @param {Row} row */
    const named = (row) => row.node && names.base(row.node.key).toLowerCase().startsWith(letter);
    const next = rows.findIndex((row, i) => i > at && named(row));
    const found = next >= 0 ? next : rows.findIndex(named);
    if (found >= 0) moveTo(found);
  }

  return html`
    <div class="tree" role="tree" aria-label="Keys" tabindex="0" ref=${box} onScroll=${measure} onKeyDown=${pressed}
      aria-activedescendant=${rows[at] && at >= first && at < last ? 'row' + at : undefined}>
      <div role="presentation" style=${{ height: rows.length * rowHeight + 'px' }}>
        ${rows.slice(first, last).map((row, n) => html`
          <${Row} key=${idOf(row)} names=${names} row=${row} i=${first + n} active=${first + n === at} unsaved=${unsaved.includes(idOf(row))}
            shared=${shares.includes(idOf(row))} selected=${row.node?.key === selected} act=${() => { setActive(idOf(row)); act(row); }} />`)}
      </div>
      ${tree.begun && tree.whole && rows.length === 0 && html`<p class="empty">${tree.empty}</p>`}
    </div>`;
}

/** @param {{names: Names, row: Row, i: number, act(): void} & Record<'active' | 'unsaved' | 'shared' | 'selected', boolean>} props */
function Row({ names, row, i, active, unsaved, shared, selected, act }) {
  const place = { top: i * rowHeight + 'px', paddingLeft: row.level * 16 - 8 + 'px' };
  const classes = 'row' + (active ? ' active' : '') + (selected ? ' selected' : '');
  if (!row.node) return html`<div class=${classes} role="treeitem" id=${'row' + i} aria-level=${row.level} style=${place}>…</div>`;
  const { node } = row;
  return html`
    <div class=${classes} role="treeitem" id=${'row' + i} aria-level=${row.level} aria-selected=${selected}
      aria-expanded=${node.dir ? !!row.open : undefined} aria-posinset=${row.position} aria-setsize=${row.size}
      title=${names.title(node.key)} style=${place} onClick=${act}>
      <span class="mark" aria-hidden="true">${node.dir && (row.open ? '▾' : '▸')}</span>
      <bdi>${node.root ? names.title(node.key) : visibleName(names.base(node.key))}</bdi>
      ${unsaved && html` <span role="img" aria-label="not saved" title="Not saved yet">●</span>`}
      ${node.dir && row.count !== undefined && html`<span class="count">${' ' + row.count}</span>`}
      ${shared && html` <span class="tag">shared</span>`}
    </div>`;
}
