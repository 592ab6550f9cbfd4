// The keys that expire together.
import { html } from 'preact';
import { Dialog } from '../dialogs.js';
import { readable } from '../escapes.js';
import { useCurrent } from '../live.js';
import { keyCount } from '../text.js';
import { probe } from './api.js';
import { link } from './names.js';

const maxShown = 50;

/** @type {(id: string) => Promise<{text: string, keys?: string[]}>} */
async function keysOf(id) {
  const { TTL, keys = [] } = await probe('lease/timetolive', { ID: id, keys: true });
  if (TTL < 0) return { text: 'This lease has ended.' };
  const more = keys.length > maxShown ? ` These are the first ${maxShown}.` : '';
  return { text: `${keyCount(keys.length)} will expire with this lease.${more}`, keys: keys.map(atob).sort() };
}

// LeaseKeys does not poll, because the server sends all names.
/** @param {{id: string, close(): void}} props */
export function LeaseKeys({ id, close }) {
  const { answer, error } = useCurrent({ read: () => keysOf(id) }, [id]);
  const wrong = error?.status === 403 ? 'This lease also has keys that you may not read.' : error?.message;
  const { text = wrong ?? 'Loading…', keys } = answer ?? {};
  return html`
    <${Dialog} title="Keys on this lease" cancel="Close" close=${close}>
      <p role="status" tabindex="-1" autofocus>${text}</p>
      <ul class="hits">${keys?.slice(0, maxShown).map((key) => html`
        <li><a href=${link(key)} onClick=${close}><bdi>${readable(key)}</bdi></a></li>`)}</ul>
    <//>`;
}
