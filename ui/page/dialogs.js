import { html, useEffect, useRef, useState } from 'preact';
import { explained } from './outcome.js';

// placeCursor lets typing continue a proposed name, and replace a proposed number.
/** @param {Element | null} field */
function placeCursor(field) {
  if (!(field instanceof HTMLInputElement)) return;
  if (field.type === 'number') field.select();
  if (field.type === 'text') field.setSelectionRange(field.value.length, field.value.length);
}

// Dialog asks for something. submit gets the form's fields by name; what it throws is shown.
// action and cancel are the names of its buttons. Without an action it can only be closed.
// With writes, a failure is also shown if the dialog has been closed meanwhile.
/**
 * @param {{title: string, action: string, cancel?: string, children: unknown, close(): void,
 *   writes?: boolean, submit(fields: object): unknown}} props
 */
export function Dialog({ title, close, submit, action, cancel = 'Cancel', writes, children }) {
  /** @type {Ref<HTMLDialogElement>} */
  const box = useRef();
  const [wrong, setWrong] = useState('');
  const [busy, setBusy] = useState(false);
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
    if (busy) return; // the button is not disabled, for it would lose the keyboard's focus
    setBusy(true);
    setWrong('');
    try {
      await submit(Object.fromEntries(new FormData(event.target)));
    } catch (error) {
      setWrong(error.message);
      if (writes && !box.current?.open) window.alert(`${title}\n${error.message}`);
    }
    setBusy(false);
  }
  return html`
    <dialog ref=${box} onClose=${close} aria-label=${title}>
      <form onSubmit=${send}>
        <h2>${title}</h2>
        ${children}
        ${wrong && html`<p class="bad" role="alert">${wrong}</p>`}
        <div class="buttons">
          ${action && html`<button key="action" class="primary" aria-disabled=${busy}>${action}</button>`}
          <button key="cancel" type="button" onClick=${() => box.current.close()}>${cancel}</button>
        </div>
      </form>
    </dialog>`;
}

/**
 * @param {{api: Api, why: string, now: Overview | null, close(): void,
 *   done(login: Login, password: string): unknown}} props
 */
export function SignIn({ api, why, now, done, close }) {
  if (!why && now?.passwords === false) {
    return html`
      <${Dialog} key="off" title="Authentication is off" cancel="Close" close=${close}>
        <p>Every client that can connect may read and change all keys, so there is no need to sign in.</p>
        <p><a href="manual/security.md">How to turn it on</a></p>
      <//>`;
  }
  /** @param {Fields} fields */
  const submit = ({ user, password, paths }) => done({ name: user, paths }, password);
  return html`
    <${Dialog} title="Sign in" action="Sign in" close=${close} submit=${submit}>
      ${why && html`<p>${why}</p>`}
      <label>Name <input name="user" autocomplete="username" autofocus /></label>
      <label>Password <input name="password" type="password" autocomplete="current-password" /></label>
      ${api.session.typed && html`
        <label>Only these directories <input name="paths" placeholder="/app/" aria-describedby="paths" /></label>
        <p id="paths" class="dim">This member is too old to tell your rights.
          ${' '}Leave the field empty if you may read everything.</p>`}
      ${location.protocol === 'https:' && html`
        <p class="dim">If your certificate names you, leave name and password empty.</p>`}
    <//>`;
}

// NewKey makes a key, or a directory, below the one that is shown. missing is a key to propose.
/** @param {{api: Api, dir: boolean, within: string, missing?: string, close(): void, done(key: string): void}} props */
export function NewKey({ api, dir, within, missing, close, done }) {
  const start = api.names.title(api.names.inside(within)).replace(/\*$/, '');
  const proposed = missing && api.names.title(missing);
  /** @param {Fields} fields */
  async function make({ name, value, ttl }) {
    const key = name === proposed ? missing : api.names.fromText(name);
    if (key === api.names.top || !key || name === start && !missing) throw new Error('Give it a name.');
    await explained('created', dir && api.makeDir ? api.makeDir(key, ttl)
      : api.write(key, value.replace(/\r\n/g, '\n'), { prevExist: false }, ttl));
    done(key);
  }
  return html`
    <${Dialog} title=${dir ? 'New directory' : 'New key'} action="Create" writes
      close=${close} submit=${make}>
      <label>Name <input name="name" defaultValue=${proposed ?? start} spellcheck="false"
        autocomplete="off" autofocus /></label>
      ${!dir && html`<label>Value <textarea name="value" spellcheck="false"></textarea></label>`}
      <label>Expires after <input name="ttl" type="number" min="1" placeholder="never" /></label>
      <p class="dim">${api.newKeyHelp}</p>
    <//>`;
}
