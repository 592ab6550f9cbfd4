// The laws that hold at every step: a write acts once, on the key that was shown; nothing of the last
// user shows; typed text is never lost; a copy that is cut short says so. Each value is unique, and has the form <directory-author-number>.
const { mayRead, select, shown, textOf } = require('./screen.js');

/**
 * @typedef {{keys: string[], below?: boolean, value?: string}} Order what a click allows the page to write
 * @typedef {{api: string, user: string, key: string, text: string}} Draft key is "" in the dialog "New key"
 */

class Laws {
  fault = '';
  writes = 0;
  owesReport = false; // the browser's Back has ended a copy
  /** @type {(Order & {user: string, dialog?: Element, written: Set<string>}) | undefined} */ order;
  /** @type {Draft[]} */ drafts = [];
  /** @type {Set<string | undefined>} */ secrets = new Set(); // texts that were typed, and never stored
  /** @type {Map<string, string>} */ tokens = new Map();
  /** @type {Set<string>} */ touched = new Set(); // each user with each key that they have written
  /** @type {Set<string | undefined>} */ ownIndexes = new Set(); // of the page's writes in v2

  /** @param {unknown} holds @param {string} fault */
  demand(holds, fault) {
    if (!holds) this.fault ||= fault;
  }

  /** @param {Order} order */
  allow(order) {
    const { user, dialog } = shown();
    this.order = { ...order, user, dialog, written: new Set() };
  }

  /** @param {import('./line.js').Write} write */
  sent({ keys, value, sender }) {
    const { order } = this;
    this.writes++;
    if (!order) return this.demand(false, `write: nobody asked for ${keys}`);
    const user = sender.startsWith('Basic ') ? atob(sender.slice(6)).split(':')[0] : this.tokens.get(sender) ?? '';
    this.demand(!order.dialog || order.dialog.matches('body [open]'), `write: ${keys} after "${order.dialog?.ariaLabel}" was closed`);
    this.demand(user === order.user, `write: ${keys} as ${user}, not as ${order.user}`);
    this.demand(order.value === undefined || order.value === value, `write: ${value}, not ${order.value}`);
    for (const key of keys) {
      // An undo may remove a directory, and write a key of the same name.
      const step = order.below ? `${key} ${value}` : key;
      const meant = order.keys.some((wanted) => key === wanted || (order.below && key.startsWith(wanted)));
      this.demand(meant, `write: ${key}, not ${order.keys}`);
      this.demand(!order.written.has(step), `write: ${key} twice`);
      order.written.add(step);
      this.touched.add(user + key);
    }
  }

  /** @param {string} url @param {RequestInit} options @param {import('./line.js').Write} write @param {string} success */
  answered(url, { body }, { keys, value }, success) {
    if (!success && url.endsWith('v2/txn')) { // an undo makes the steps of a refused transaction one by one
      for (const key of keys) this.order?.written.delete(`${key} ${value}`);
    }
    if (!success) return;
    if (url.endsWith('authenticate')) this.tokens.set(JSON.parse(success).token, JSON.parse(String(body)).name);
    if (url.includes('/v3/') && !success.includes('"succeeded":true')) {
      for (const key of keys) this.order?.written.delete(key); // a save is repeated if only the key's lease has changed
      return;
    }
    if (keys.length) this.ownIndexes.add(/"modifiedIndex":(\d+)/.exec(success)?.[1]);
    this.secrets.delete(value);
    this.drafts = this.drafts.filter(({ text }) => text !== value);
  }

  // refused allows a write again if it lost only to the page's own change, such as a new TTL that arrived late.
  /** @param {import('./line.js').Write} write @param {string} error */
  refused({ keys }, error) {
    const current = /"cause":"\[\d+ != (\d+)\]"/.exec(error)?.[1];
    if (!current || !this.ownIndexes.has(current)) return;
    for (const key of keys) this.order?.written.delete(key);
  }

  /** @param {string} key */
  draftOf(key) {
    const { api, user } = shown();
    return this.drafts.find((draft) => draft.api === api && draft.user === user && draft.key === key);
  }

  // typed notes the user's text for a key. Without a text, the user has given the draft up.
  /** @param {string} key @param {string} [text] */
  typed(key, text) {
    const { api, user } = shown();
    const old = this.draftOf(key);
    this.drafts = this.drafts.filter((draft) => draft !== old);
    this.secrets.add(text);
    if (text) this.drafts.push({ api, user, key, text });
  }

  check() {
    const { user, key, editor, title } = shown();
    const everything = document.body.textContent + select('textarea').map((field) => field.value);
    for (const [value, dir, author] of everything.matchAll(/<(\w)-(\w+)-\d+>/g)) {
      const readable = mayRead(user, '/' + dir) && !this.secrets.has(value);
      this.demand(author === user || readable, `last user: ${user} sees ${value}`);
    }
    for (const row of select('[role=treeitem]')) this.demand(mayRead(user, row.title), `last user: ${user} sees ${row.title}`);
    const removed = textOf('[aria-label=Removal] bdi');
    this.demand(!removed || this.touched.has(user + removed), `last user: ${user} sees the removal of ${removed}`);

    const [draft, fresh] = [this.draftOf(key), this.draftOf('')];
    if (draft && editor) this.demand(editor.value === draft.text, `typed text: ${key} has lost ${draft.text}`);
    if (fresh && title !== 'Sign in') this.demand(everything.includes(fresh.text), `typed text: New key has lost ${fresh.text}`);
  }
}

module.exports = { Laws };
