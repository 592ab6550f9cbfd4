import { html, useEffect, useLayoutEffect, useRef, useState } from 'preact';
import { guards, mayChange, permits, setting, visit } from './api.js';
import { useWindowEvent } from './boundary.js';
import { visible } from './escapes.js';
import { nameField } from './namefield.js';
import { explained, isAbort } from './outcome.js';

// placeCursor lets typing continue a proposed name, and replace a proposed number.
/** @param {Element | null} field */
function placeCursor(field) {
  if (!(field instanceof HTMLInputElement)) return;
  if (field.type === 'number') field.select();
  if (field.type === 'text') field.setSelectionRange(field.value.length, field.value.length);
}

// A button may appear where the user has just clicked, or take the focus while Enter is down. So the second
// click of a double click and a repeated Enter press no button, except those that turn pages.
/** @param {Event} event */
function ignore(event) {
  event.preventDefault();
  event.stopPropagation();
}
/** @param {Event} event @param {string} selector */
const isOn = ({ target }, selector) => target instanceof Element && target.closest(selector);
addEventListener('click', (event) => event.detail > 1 && isOn(event, 'button:not(.pages *)') && ignore(event), true);
addEventListener('keydown', (event) => {
  if (event.repeat && event.key === 'Enter' && isOn(event, 'button:not(.pages *), dialog input')) ignore(event);
}, true);

// tellLate tells the outcome of work whose dialog or view is gone. The next user learns nothing about it.
/** @param {string} text @param {AbortController} sentIn the visit in which the work began */
const tellLate = (text, sentIn) => window.alert(sentIn === visit ? text : 'A change from before this sign-in may have failed.');

// useOutcome keeps the outcome of a dialog's work, for the view that has opened the dialog. If the user has left
// that view meanwhile, as with the browser's Back, the outcome is told in an alert.
/** @template {{text: string}} T @param {string} title @returns {Kept<T>} */
export function useOutcome(title) {
  const [outcome, setOutcome] = useState(/** @type {T | null} */ (null));
  const [view] = useState({ visit, gone: false });
  useLayoutEffect(() => () => { view.gone = true; }, []);
  return [outcome, (next) => (view.gone && next ? tellLate(`${title}\n${next.text}`, view.visit) : setOutcome(next))];
}

// Dialog asks for something. submit gets the form's fields by name, and a signal for its writes that
// ends with the dialog. What submit throws is shown. done gets its result if the dialog is still open.
// action and cancel are the names of its buttons. Without an action it can only be closed.
// With writes, a failure is also shown if the dialog has been closed meanwhile.
/**
 * @param {{title: string, action: string, cancel?: string, children: unknown, close(): void,
 *   writes?: boolean, submit(fields: object, signal: AbortSignal): unknown, done(result: unknown): void}} props
 */
export function Dialog({ title, close, submit, done, action, cancel = 'Cancel', writes, children }) {
  /** @type {Ref<HTMLDialogElement>} */
  const box = useRef();
  const [wrong, setWrong] = useState('');
  const [busy, setBusy] = useState(false);
  const [life] = useState(() => new AbortController());
  useLayoutEffect(() => () => life.abort(), []);
  useWindowEvent('beforeunload', (event) => busy && writes && event.preventDefault(), [busy, writes]); // the browser then asks
  useEffect(() => {
    const opener = /** @type {HTMLElement} */ (document.activeElement);
    box.current.showModal();
    placeCursor(document.activeElement);
    // The browser returns the focus when a dialog is closed, but not when it is removed.
    return () => queueMicrotask(() => document.activeElement === document.body && opener.focus());
  }, []);
  /** @param {Targeted<HTMLFormElement>} event */
  async function send(event) {
    event.preventDefault();
    if (busy || !action) return; // the button is not disabled, for it would lose the keyboard's focus
    setBusy(true);
    setWrong('');
    const sentIn = visit;
    for (const field of event.target.querySelectorAll('input')) {
      if (field.type === 'number') field.value &&= String(field.valueAsNumber); // the APIs take no 1e3
    }
    try {
      const result = await submit(Object.fromEntries(new FormData(event.target)), life.signal);
      if (!life.signal.aborted) done(result);
    } catch (error) {
      setWrong(error.message);
      if (writes && life.signal.aborted && !isAbort(error)) tellLate(`${title}\n${error.message}`, sentIn);
    }
    setBusy(false);
  }
  // The event "close" comes a frame too late to stop a write. A field for a file has its own "cancel".
  /** @param {Event} event */
  function dismiss({ target, currentTarget }) {
    if (target !== currentTarget || life.signal.aborted) return;
    box.current.close();
    close();
  }
  return html`
    <dialog ref=${box} onCancel=${dismiss} onClose=${dismiss} aria-label=${title}>
      <form onSubmit=${send}>
        <h2>${title}</h2>
        ${children}
        ${wrong && html`<p class="bad" role="alert">${wrong}</p>`}
        <div class="buttons">
          ${action && html`<button key="action" class="primary" aria-disabled=${busy}>${action}</button>`}
          <button key="cancel" type="button" onClick=${dismiss}>${cancel}</button>
        </div>
      </form>
    </dialog>`;
}

// TTLField takes up to a hundred years, which both APIs accept.
/** @param {object} props */
export const TTLField = (props) => html`
  <label>Expires after <input name="ttl" type="number" min="1" max="3155760000" placeholder="never" ...${props} /></label>`;

const hasTwoLogins = guards.includes('v2') && guards.includes('v3') && setting('pando-v3') !== 'only';

/** @param {{api: Api, why: string, now: Overview | null, close(): void, done(next: Session): void}} props */
export function SignIn({ api, why, now, done, close }) {
  if (!why && !api.session.login.name && now?.passwords === false) {
    return html`
      <${Dialog} key="off" title="Authentication is off" cancel="Close" close=${close}>
        <p>Every client that can connect may read and change all keys, so there is no need to sign in.</p>
        <p><a href="manual/security.md" target="_blank">How to turn it on</a></p>
      <//>`;
  }
  /** @param {Fields} fields */
  const submit = async (fields) => (await import('./access/session.js')).checkedSession(api, fields);
  return html`
    <${Dialog} title="Sign in" action="Sign in" close=${close} submit=${submit} done=${done}>
      ${why && html`<p>${why}</p>`}
      ${api.session.login.name && html`
        <div>You are signed in as <strong><bdi>${visible(api.session.login.name)}</bdi></strong>.</div>`}
      ${hasTwoLogins && html`<div>This sign-in is for ${api.version} keys.${' '}
        <a href=${api.version === 'v2' ? '#v3' : '#/'}>The ${api.version === 'v2' ? 'v3' : 'v2'} keys</a> have users of their own.</div>`}
      <label>Name <input name="user" autocomplete="username" autofocus /></label>
      <label>Password <input name="password" type="password" autocomplete="current-password" /></label>
      ${api.session.typed && html`
        <label>Only these directories <input name="paths" placeholder="/app/" aria-describedby="paths" /></label>
        <p id="paths" class="dim">The page cannot read your rights at /v2/auth/self. Leave the field empty if you may read everything.</p>`}
      ${location.protocol === 'https:' && html`
        <p class="dim">If your certificate names you, leave name and password empty.</p>`}
    <//>`;
}

// NewKey makes a key, or a directory, below the one that is shown. It keeps what is typed in the draft.
/** @param {{draft: NewDraft, close(): void, done(key: string): void, denied(error: Failure): void}} props */
export function NewKey({ draft, close, done, denied }) {
  const { api, dir, within, missing } = draft;
  const [first] = useState({ ...draft.fields });
  /** @param {Targeted<HTMLInputElement>} event */
  const keep = ({ target }) => { draft.fields[target.name] = target.value; };
  const { proposed, help, keyOf } = nameField(api.names, missing ?? api.names.inside(within));
  /** @param {Fields} fields @param {AbortSignal} signal */
  async function make({ name, value, ttl }, signal) {
    const key = keyOf(name);
    if (key === api.names.top || !key || (name === proposed && !missing)) throw new Error('Give it a name.');
    if (api.version === 'v3' && !permits(api.session.grants, key) && mayChange(api, key)) {
      throw new Error('Not created: the page must see that the name is free, and your roles do not let you read it.');
    }
    const write = dir && api.makeDir ? api.makeDir(key, ttl, signal)
      : api.write(key, value.replace(/\r\n/g, '\n'), { prevExist: false }, ttl, signal);
    write.catch((error) => error.stranger && denied(error)); // this dialog covers the button that signs in
    await explained('created', write);
    return key;
  }
  return html`
    <${Dialog} title=${dir ? 'New directory' : 'New key'} action="Create" writes
      close=${close} submit=${make} done=${done}>
      <label>Name <input name="name" defaultValue=${first.name ?? proposed} onInput=${keep} spellcheck="false"
        autocomplete="off" autofocus /></label>
      ${help}
      ${!dir && html`<label>Value <textarea name="value" defaultValue=${first.value} onInput=${keep} spellcheck="false"></textarea></label>`}
      <${TTLField} defaultValue=${first.ttl} onInput=${keep} />
      <p class="dim">${api.newKeyHelp}</p>
    <//>`;
}
