// What a user can see and do.
const { rights } = require('./member.js');

/** @type {(selector: string, within?: ParentNode) => HTMLInputElement[]} */
const select = (selector, within = document) => /** @type {HTMLInputElement[]} */ ([...within.querySelectorAll(selector)]);

/** @param {string} selector @param {ParentNode} [within] */
const textOf = (selector, within) => select(selector, within)[0]?.textContent ?? '';

// shown describes the page. key is the path in the heading, and dialog is the topmost.
function shown() {
  const api = select('header .name')[0]?.getAttribute('href') === '#v3' ? 'v3' : 'v2';
  const user = textOf('#user').replace('Sign in', '');
  const key = textOf('.detail > :first-child').replace(/^all keys: |^(All|Your) keys$/, '');
  const dialog = select('dialog[open][aria-label="Sign in"]').at(0) ?? select('dialog[open]').at(-1);
  return { api, user, key, dialog, title: dialog?.ariaLabel ?? '', editor: select('.detail textarea').at(0) };
}

/** @param {HTMLInputElement | undefined} field @param {string} text */
function type(field, text) {
  if (!field) return;
  field.value = text;
  field.dispatchEvent(new Event('input', { bubbles: true }));
}

/** @type {(user: string, key: string) => boolean} */
const mayRead = (user, key) => key.length < 2 || !!rights[user]?.read.includes(key[1]);

module.exports = { select, textOf, shown, type, mayRead };
