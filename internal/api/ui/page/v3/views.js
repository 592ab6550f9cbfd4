// What only v3 keys have: leases.
import { html, useState } from 'preact';
import { Later } from '../later.js';
import { useCurrent } from '../live.js';
import { duration } from '../text.js';
import { ask } from './api.js';

const often = 2000; // ms between two looks at a lease, which somebody else renews

const loadKeys = async () => (await import('./leasekeys.js')).LeaseKeys;

// Lease says how long a lease goes on. A click lists its keys.
/** @param {{id: string}} props */
export function Lease({ id }) {
  const [open, setOpen] = useState(false);
  const { answer, error } = useCurrent({ read: () => ask('lease/timetolive', { ID: id }), pause: () => often }, []);
  const left = error ? null : answer;
  const { TTL = 0, grantedTTL = 0 } = left ?? {};
  return html`<span title="The key goes with its lease. Saving keeps the lease."><strong class="ttl">
    ${!left ? 'has a lease' : TTL < 0 ? 'its lease has ended' : `expires in ${duration(TTL)}`}</strong>
    ${TTL > 0 && ` unless renewed for ${duration(grantedTTL)}`}${' '}
    (<button class="link" title="Show the keys on this lease" onClick=${() => setOpen(true)}>
      lease ${BigInt(id).toString(16)}</button>)</span>
    ${open && html`<${Later} load=${loadKeys} id=${id} close=${() => setOpen(false)} />`}`;
}
