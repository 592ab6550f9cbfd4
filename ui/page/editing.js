// The state of a key that is shown, and perhaps edited, apart from how it looks.
import { codes, removed } from './api.js';
import { outcomeText } from './outcome.js';
import { left, pretty } from './text.js';

// An editor in a browser ends its lines with \n. toEditor says whether a value can come back as it was.
/** @param {string} text */
export function toEditor(text) {
  const shown = text.replace(/\r\n?/g, '\n');
  const end = text.includes('\r\n') ? '\r\n' : '\n';
  return { shown, end, mixed: shown.replaceAll('\n', end) !== text };
}

// Editing is one key: what the server has, what the user has written, and what somebody else has
// written meanwhile. It is shown between enter and leave.
class Editing {
  /** @type {Decoded | null} */ node = null;
  /** @type {Decoded | null} */ theirs = null;
  /** @type {Change | null} */ later = null;
  /** @type {(() => void) | null} */ render = null;
  /** @type {(error: Failure) => void} */ denied = () => {};
  /** @type {(dirty: boolean) => void} */ mark = () => {};
  // doubts are the values of saves whose outcome is unknown, each with the text in the editor.
  /** @type {Map<string | null, string>} */ doubts = new Map();
  text = toEditor('');
  draft = '';
  note = '';
  user = '';
  gone = false;
  saving = false;
  allowed = true;
  indented = false; // JSON is shown indented, which is no edit
  saves = 0;

  /** @param {Api} api @param {string} name */
  constructor(api, name) {
    this.api = api;
    this.name = name;
  }

  // enter begins to call render() after each change, and denied(error) where signing in may help. mark(dirty) is called after
  // leave, too: a save may still be under way.
  /** @param {() => void} render @param {Editing['denied']} denied @param {Editing['mark']} mark */
  enter(render, denied, mark) {
    all.set(idOf(this), this);
    const unsaved = this.doubts.size ? 'Perhaps saved: the outcome is unknown.' : 'This text is not saved yet.';
    this.set({ render, denied, mark, user: this.api.session.user, allowed: true, note: this.dirty ? unsaved : '' });
  }

  leave() {
    this.set({ render: null });
  }

  /** @param {Partial<Editing>} fields */
  set(fields) {
    Object.assign(this, fields);
    this.mark(this.dirty);
    if (this.render) this.render();
    else if (!this.dirty) all.delete(idOf(this));
  }

  /** @param {Decoded} node */
  show(node, note = '') {
    const text = this.layOut(node);
    this.set({ node, text, draft: text.shown, theirs: null, gone: false, note });
  }

  // layOut returns a value as the editor shows it.
  /** @param {Decoded | null} node */
  layOut(node) {
    const text = toEditor(node?.text ?? '');
    return { ...text, shown: this.indented && pretty(text.shown) || text.shown };
  }

  // indent changes how the value is shown. Unsaved text keeps its changes.
  /** @param {boolean} indented */
  indent(indented) {
    const { dirty, draft } = this;
    this.indented = indented;
    const text = this.layOut(this.node);
    this.set({ text, draft: dirty ? indented && pretty(draft) || draft : text.shown });
  }

  get dirty() {
    return !!this.node && this.node.text !== null && this.draft !== this.text.shown;
  }

  // told takes an event. Those of a save under way wait until it has ended.
  /** @param {Change} event */
  told(event) {
    if (event.action === 'missed') this.again();
    if (!this.node || !this.api.names.endsWith(this.name, event.node.key)) return;
    if (this.saving) {
      this.later = event;
      return;
    }
    if (event.node.modifiedIndex <= (this.theirs ?? this.node).modifiedIndex) return;
    if (removed(event)) {
      if (this.gone) return;
      const how = event.action === 'expire' ? 'has expired' : 'was removed';
      this.set({ gone: true, theirs: null, note: `This key ${how}. ${this.dirty ? 'Saving makes it anew.' : ''}` });
    } else if (event.node.key === this.name) this.changed(this.api.decode(event.node));
  }

  // changed takes what was written meanwhile, perhaps by a save that got no answer. Services write the
  // same again to stay registered.
  /** @param {Decoded} node */
  changed(node) {
    const sent = this.doubts.get(node.text);
    this.doubts.clear(); // their conditions no longer hold
    if (sent !== undefined) this.saved(node, sent);
    else if (node.text !== null && node.text === this.node?.text) {
      this.set({ node, theirs: null, gone: false, note: this.gone ? '' : this.note });
    } else if (this.dirty) this.set({ theirs: node, gone: false, note: '' });
    else this.show(node, 'It has just been changed.');
  }

  // again looks at the key without an event: some were missed, or its TTL was refreshed, which has none.
  async again() {
    try {
      this.told({ action: 'set', node: await this.api.read(this.name) });
    } catch (error) {
      if (error.code === codes.notFound) this.told({ action: 'delete', node: { key: this.name, modifiedIndex: Infinity } });
    }
  }

  async save(over = this.node) {
    if (!over) return;
    const conditions = this.gone ? { prevExist: false } : { prevIndex: over.modifiedIndex };
    const sent = this.draft;
    const value = sent.replaceAll('\n', this.text.end);
    this.set({ saving: true, note: '' });
    try {
      const ttl = this.gone ? 0 : left(over);
      const node = await this.api.write(this.name, value, conditions, ttl);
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
    this.doubts.clear();
    this.indented = false;
    this.saves++;
    this.show(node, 'Saved.');
    if (draft !== sent) this.set({ draft, note: 'Saved, except what you have typed since.' });
  }

  /** @param {Failure} error @param {string} value @param {string} sent */
  async failed(error, value, sent) {
    const overtaken = error.code === codes.compareFailed || error.code === codes.exists;
    const node = overtaken && await this.api.read(this.name).catch(() => null);
    if (node && node.text === value) this.saved(node, sent); // by an earlier attempt
    else if (node && this.doubts.has(node.text)) this.changed(node);
    else if (node) {
      const same = node.text !== null && node.text === this.node?.text;
      this.set(same ? { node, theirs: null, gone: false, note: 'Not saved: try again.' }
        : { theirs: node, gone: false });
    } else if (error.code === codes.notFound) {
      this.set({ gone: true, note: 'Not saved: this key was removed. Saving again makes it anew.' });
    } else if (error.stranger) {
      this.set({ note: 'Not saved: sign in, and save again.' });
      this.denied(error);
    } else if (error.denied) this.set({ allowed: false, note: 'Not saved: you may read this key, but not change it.' });
    else if (error.unknown || !this.doubts.has(value)) this.set({ note: outcomeText('saved', error) });
    else this.set({ note: `Perhaps saved by the earlier attempt. This one failed: ${error.message}` });
  }
}

/** @type {Map<string, Editing>} */
const all = new Map(); // the key that is shown, and those that were left with unsaved text

/** @param {{api: Api, name: string}} key */
const idOf = ({ api, name }) => `${api.word} ${name}`;

// editingOf returns the state of a key. Unsaved text is still there when its user comes back, or has signed in meanwhile.
/** @param {Api} api @param {string} name */
export function editingOf(api, name) {
  const old = all.get(idOf({ api, name }));
  return old && ['', api.session.user].includes(old.user) ? old : new Editing(api, name);
}

// The browser asks before it closes a page with unsaved text.
addEventListener('beforeunload', (event) => {
  if ([...all.values()].some((edit) => edit.dirty)) event.preventDefault();
});
