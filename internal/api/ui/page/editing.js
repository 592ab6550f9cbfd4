// The state of a key that is shown, and perhaps edited, apart from how it looks.
import { useLayoutEffect } from 'preact';
import { codes, isAbsent, isGap, ownDrafts, removed, visit } from './api.js';
import { listen } from './live.js';
import { outcomeText } from './outcome.js';
import { despiteRenewals } from './renewals.js';
import { left, pretty, sameBytes } from './text.js';

// An editor in a browser ends its lines with \n. toEditor says whether a value can come back as it was.
/** @param {string} text */
export function toEditor(text) {
  const shown = text.replace(/\r\n?/g, '\n');
  const end = text.includes('\r\n') ? '\r\n' : '\n';
  return { shown, end, mixed: shown.replaceAll('\n', end) !== text };
}

// Editing is one key. node is the only copy of what the server has. base is the value that the user's
// draft began with.
class Editing {
  /** @type {Decoded | null} */ node = null;
  /** @type {Pick<Decoded, 'bytes' | 'text'>} */ base = { bytes: new Uint8Array(), text: null };
  /** @type {Change | null} */ later = null;
  /** @type {(() => void) | null} */ render = null;
  /** @type {(error: Failure) => void} */ denied = () => {};
  // doubts are the values of saves whose outcome is unknown, each with the text in the editor.
  /** @type {Map<string | null, string>} */ doubts = new Map();
  /** @type {ReturnType<typeof toEditor> | null} */ earlier = null; // the value from the history that the draft began as
  text = toEditor('');
  draft = '';
  note = '';
  user = '';
  gone = false;
  saving = false;
  indented = false; // JSON is shown indented, which is no edit
  interrupted = false; // a sign-in has hidden the unsaved text
  saves = 0;
  index = 0; // of the newest event or read
  gaps = 0; // times that the key was not watched
  missed = false; // after a gap, any index may be the newest: the server may have gone back, or lost its data

  /** @param {Api} api @param {string} name */
  constructor(api, name) {
    this.api = api;
    this.name = name;
  }

  // enter follows the key until the function that it returns is called. It calls render() after each
  // change, and denied(error) where signing in may help.
  /** @param {() => void} render @param {Editing['denied']} denied */
  enter(render, denied) {
    const unsaved = this.doubts.size ? 'Perhaps saved: the outcome is unknown.' : 'This text is not saved yet.';
    this.set({ render, denied, user: this.api.session.user, note: this.dirty ? unsaved : '' });
    const { signal } = visit;
    const stop = listen((event) => this.told(event));
    return () => {
      stop();
      this.set({ render: null, interrupted: signal.aborted && this.dirty });
    };
  }

  /** @param {Partial<Editing>} fields */
  set(fields) {
    const { dirty } = this;
    Object.assign(this, fields);
    if (this.render || this.dirty || this.saving) all.add(this);
    else all.delete(this);
    if (dirty !== this.dirty) listUnsaved();
    this.render?.();
  }

  // distrust follows a time in which the key was not watched.
  distrust() {
    this.set({ gaps: this.gaps + 1, missed: true, index: 0, later: null });
  }

  // discard drops the user's text, and with it a conflict.
  discard() {
    if (this.node && this.conflict) this.show(this.node);
    else this.set({ draft: this.text.shown, earlier: null });
  }

  /** @param {Decoded} node */
  show(node, note = '') {
    const text = this.layOut(node);
    this.set({ node, base: node, text, draft: text.shown, earlier: null, gone: false, note });
  }

  // layOut returns a value as the editor shows it.
  /** @param {{text: string | null}} value */
  layOut(value) {
    const text = toEditor(value.text ?? '');
    return { ...text, shown: this.indented && pretty(text.shown) || text.shown };
  }

  // indent changes how the value is shown. Unsaved text keeps its changes.
  /** @param {boolean} indented */
  indent(indented) {
    const { dirty, draft } = this;
    this.indented = indented;
    const text = this.layOut(this.base);
    this.set({ text, draft: dirty ? indented && pretty(draft) || draft : text.shown });
  }

  // lostTTL ends a sentence about a key that is made anew.
  get lostTTL() {
    return this.node?.expiration || this.node?.lease ? ', without a TTL' : '';
  }

  // origin is the text whose line ends the draft gets when it is saved.
  get origin() {
    return this.earlier ?? this.text;
  }

  get dirty() {
    if (this.base.text === null) return false;
    if (this.earlier) return this.draft.replaceAll('\n', this.earlier.end) !== this.base.text;
    return this.draft !== this.text.shown;
  }

  // conflict: somebody else has written another value since the draft began.
  get conflict() {
    return !!this.node && !this.gone && !sameBytes(this.node, this.base);
  }

  // told takes an event, or the result of a read, in any order. During a save, the newest one waits.
  /** @param {Change} event */
  told(event) {
    const { key, dir, modifiedIndex } = event.node;
    const concerned = removed(event) ? this.api.names.endsWith(this.name, key) : key === this.name;
    if (!concerned || modifiedIndex < this.index) return;
    this.index = modifiedIndex;
    if (this.saving) {
      this.later = event;
      return;
    }
    const isNews = this.isNews(event);
    this.missed = false;
    if (!isNews) return;
    if (removed(event) || dir) {
      if (this.gone) return;
      const how = event.action === 'expire' ? 'has expired' : 'was removed';
      this.set({ gone: true, note: `This key ${how}. ${this.dirty ? `Saving makes it anew${this.lostTTL}.` : ''}` });
    } else this.changed(this.api.decode(event.node));
  }

  /** @param {Change} event */
  isNews(event) {
    const known = this.node;
    const { modifiedIndex } = event.node;
    if (!known || this.gone || modifiedIndex > known.modifiedIndex) return true;
    if (!this.missed) return false;
    return modifiedIndex < known.modifiedIndex || removed(event) || !sameBytes(known, this.api.decode(event.node));
  }

  // changed takes what was written meanwhile, perhaps by a save that got no answer. Services write the
  // same again to stay registered.
  /** @param {Decoded} node */
  changed(node) {
    const sent = this.doubts.get(node.text);
    this.doubts.clear(); // their conditions no longer hold
    if (sent !== undefined) this.saved(node, sent);
    else if (this.node && !this.gone && sameBytes(node, this.node)) this.set({ node });
    else if (this.dirty || (this.node && sameBytes(node, this.base))) this.set({ node, gone: false, note: '' });
    else this.show(node, this.node ? 'It has just been changed.' : '');
  }

  async read() {
    const { gaps } = this;
    const event = await this.api.read(this.name).then((node) => ({ action: 'set', node }), (error) => {
      if (!isAbsent(error)) throw error;
      return { action: 'delete', node: { key: this.name, modifiedIndex: error.body.index } };
    });
    if (gaps === this.gaps) this.told(event); // another read follows a gap
  }

  // poll reads the value only if the key has another index than the page knows.
  async poll() {
    const known = !this.missed && !this.gone && this.node;
    const found = known && await this.api.look(this.name).catch(() => null); // the read reports a failure
    if (!found || found.modifiedIndex !== known.modifiedIndex) await this.read();
  }

  async save() {
    const { node: over, draft: sent, gaps } = this;
    if (!over || this.saving) return;
    const value = sent.replaceAll('\n', this.origin.end);
    this.set({ saving: true, note: '' });
    try {
      const { read, write } = this.api;
      const node = await (this.gone ? write(this.name, value, { prevExist: false }, 0, null)
        : despiteRenewals(read, over, (now) => write(this.name, value, { prevIndex: now.modifiedIndex }, left(now), null)));
      if (gaps === this.gaps) this.missed = false;
      this.saved({ ...node, text: value, bytes: new TextEncoder().encode(value) }, sent);
    } catch (error) {
      if (error.unknown) this.doubts.set(value, sent);
      await this.failed(error, value, sent);
    }
    this.set({ saving: false });
    if (this.later) this.told(this.later);
    this.later = null;
  }

  /** @param {Decoded} node @param {string} sent */
  saved(node, sent) {
    const { draft } = this;
    const saved = this.gone ? 'Saved' + this.lostTTL : 'Saved';
    this.doubts.clear();
    this.indented = false;
    this.saves++;
    this.show(node, saved + '.');
    if (draft !== sent) this.set({ draft, note: saved + ', except what you have typed since.' });
  }

  /** @param {Failure} error @param {string} value @param {string} sent */
  async failed(error, value, sent) {
    const overtaken = error.code === codes.compareFailed || error.code === codes.exists;
    const node = overtaken && await this.api.read(this.name).catch(() => null);
    if (node && node.text === value) this.saved(node, sent); // by an earlier attempt
    else if (node && this.doubts.has(node.text)) this.changed(node);
    else if (node) this.set({ node, gone: false, note: sameBytes(node, this.base) ? 'Not saved: try again.' : '' });
    else if (error.code === codes.notFound) {
      this.set({ gone: true, note: `Not saved: this key was removed. Saving again makes it anew${this.lostTTL}.` });
    } else if (error.stranger) {
      this.set({ note: 'Not saved: sign in, and save again.' });
      this.denied(error);
    } else if (error.denied) this.set({ note: 'Not saved: your roles do not let you change this key.' });
    else if (error.unknown || !this.doubts.has(value)) this.set({ note: outcomeText('saved', error) });
    else this.set({ note: `Perhaps saved by the earlier attempt. This one failed: ${error.message}` });
  }
}

/** @type {Set<Editing>} */
const all = new Set(); // the key that is shown, and those that any user has left with unsaved text

listen((event) => {
  if (isGap(event)) all.forEach((edit) => edit.distrust());
});

// editingOf returns the state of a key. Unsaved text is still there when its user comes back, or has signed in meanwhile.
/** @param {Api} api @param {string} name */
export const editingOf = (api, name) => ownDrafts(api, all).find((edit) => edit.name === name) ?? new Editing(api, name);

let listUnsaved = () => {};

// ListUnsaved tells found which of the user's keys have unsaved text. There is nothing to draw.
/** @param {{api: Api, found(keys: string[]): void}} props */
export function ListUnsaved({ api, found }) {
  listUnsaved = () => found(ownDrafts(api, all).filter((edit) => edit.dirty).map((edit) => edit.name));
  useLayoutEffect(listUnsaved, [api.session.user]);
  return null;
}

// The browser asks before it closes a page with unsaved text.
addEventListener('beforeunload', (event) => {
  if ([...all].some((edit) => edit.dirty)) event.preventDefault();
});
