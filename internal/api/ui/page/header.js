import { html } from 'preact';
import { Find } from './find.js';
import { problems } from './problems.js';

/** @type {Record<string, string>} */
const states = { live: 'live', lost: 'not live, trying again' };

// Header is the line above everything.
/**
 * @param {Pick<KeysProps, 'api' | 'at' | 'cluster' | 'canWrite' | 'signOut'> &
 *   {live: string, signIn(): void, searchAgain(): void}} props
 */
export function Header({ api, at, cluster, live, canWrite, signIn, signOut, searchAgain }) {
  const user = api.session.user || cluster.holder;
  return html`
    <header>
      <a class="name" href=${api.names.home}><img src="icon.svg" alt="" width="24" height="24" /> Pando</a>
      <nav aria-label="Views">
        <a href=${api.names.home} aria-current=${!at.cluster && !at.access}>Keys</a>
        <a href="#cluster" aria-current=${!!at.cluster}>Cluster</a>
        <a href=${api.names.access} aria-current=${!!at.access}>Access</a>
        <a href="manual/" target="_blank">Manual</a>
      </nav>
      <${Find} api=${api} search=${at.search} again=${searchAgain} />
      <${Health} cluster=${cluster} />
      <span class="dim" role="status">${states[cluster.lost && live === 'live' ? 'lost' : live]}</span>
      ${!canWrite && html`<span class="dim">read-only</span>`}
      <button id="user" onClick=${signIn} title=${user && 'Sign in as somebody else'}>${user || 'Sign in'}</button>
      ${signOut && html`<button onClick=${signOut} title="Forget the passwords of both APIs">Sign out</button>`}
    </header>`;
}

// Health says in a few words how the cluster is. A click says more.
/** @param {{cluster: Cluster}} props */
function Health({ cluster }) {
  const [worst, ...others] = problems(cluster);
  const count = cluster.now?.members.length;
  const well = count ? `${count === 1 ? 'One member' : `${count} members`}, all is well` : '';
  const more = others.length > 0 && ` (and ${others.length} more)`;
  return html`
    <span class="health ${worst ? 'bad' : 'good'}" role="status">
      ${(worst || well) && html`<a href="#cluster">${worst ? worst.text : well}${more}</a>`}</span>`;
}
