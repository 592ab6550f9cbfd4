// What only v3 keys have: leases, and directories that are nothing but the beginnings of keys.
import { html, useEffect, useState } from 'preact';
import { Dialog } from '../dialogs.js';
import { duration } from '../text.js';
import { ask, range } from './api.js';
import { end, prefixOf, title } from './names.js';

const often = 2000; // ms between two looks at a lease, which somebody else renews

// Lease says how long a lease goes on.
/** @param {{id: string}} props */
export function Lease({ id }) {
  const [left, setLeft] = useState(/** @type {{TTL?: number, grantedTTL?: number} | null} */ (null));
  useEffect(() => {
    const look = () => document.hidden || ask('lease/timetolive', { ID: id }).then(setLeft, () => setLeft(null));
    look();
    const timer = setInterval(look, often);
    return () => clearInterval(timer);
  }, [id]);
  const { TTL = 0, grantedTTL = 0 } = left ?? {};
  return html`<span title="The key goes with its lease. Saving keeps the lease."><strong class="ttl">
    ${!left ? 'has a lease' : TTL < 0 ? 'its lease has ended' : `expires in ${duration(TTL)}`}</strong>
    ${TTL > 0 && ` unless renewed for ${duration(grantedTTL)}`} (lease ${BigInt(id).toString(16)})</span>`;
}

// RemoveAll removes all keys below a directory, once somebody has entered how many they are. Keys that came after they were counted
// keep all in place.
/** @param {{name: string, close(): void, done(): void}} props */
export function RemoveAll({ name, close, done }) {
  const keys = { key: btoa(prefixOf(name)), range_end: btoa(end(prefixOf(name))) };
  const [found, setFound] = useState(/** @type {{count?: string, revision?: number, wrong?: string} | null} */ (null));
  const look = async () => {
    const { header, count = '0' } = await range(prefixOf(name), { count_only: true });
    setFound({ count, revision: Number(header.revision) });
  };
  useEffect(() => { look().catch((error) => setFound({ wrong: error.message })); }, []);
  /** @param {Fields} fields */
  async function remove({ typed }) {
    if (!found?.revision) throw new Error('The keys are not counted yet.');
    if (typed.replace(/[ ,.]/g, '') !== found.count) throw new Error(`Enter ${found.count} to remove them.`);
    const { succeeded } = await ask('kv/txn', {
      compare: [{ ...keys, target: 'CREATE', result: 'LESS', create_revision: found.revision + 1 }],
      success: [{ request_delete_range: keys }],
    });
    if (succeeded) return done();
    await look();
    throw new Error('Nothing was removed: there are new keys. Look at the number again.');
  }
  return html`
    <${Dialog} title=${`Remove all keys in ${title(name)}`} action="Remove" close=${close} submit=${remove}>
      ${found?.wrong && html`<p class="bad">${found.wrong}</p>`}
      <p role="status">${found?.count ? html`This removes <strong>${found.count}</strong> ${found.count === '1' ? 'key' : 'keys'}.` : 'Counting…'}</p>
      <label>Number of keys, to confirm <input name="typed" inputmode="numeric" autocomplete="off" required autofocus /></label>
    <//>`;
}
