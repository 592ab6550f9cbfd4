// Who causes load now, at all members.
import { html } from 'preact';
import { size } from '../text.js';
import { Address, Gaps, Refusal, User } from './common.js';
import { useTop } from './top.js';

const pause = 3000; // ms between an answer and the next question
const maxShown = 20;

/** @param {{api: Api}} props */
export function Clients({ api }) {
  const top = useTop(api, pause);
  if (!top) return html`<p role="status">Asking the members…</p>`;
  if (top.error) return html`<${Refusal} error=${top.error} what="the busiest clients" />`;
  const clients = top.clients ?? [];
  return html`
    <${Gaps} gaps=${top.gaps} />
    <p class="dim">${clients.length ? 'Requests and bytes of the last 10 seconds, at all members.' : 'No client is active.'}
      ${clients.length > maxShown && ` These are the first ${maxShown}; pando top lists more.`}</p>
    ${clients.length > 0 && html`<table class="stacks" aria-label="Busiest clients">
      <thead><tr><th>address</th><th>user</th><th>API</th><th>requests</th><th>bytes</th><th>watches</th></tr></thead>
      <tbody>${clients.slice(0, maxShown).map((client) => html`<tr>
        <td><strong><${Address} ...${client} /></strong></td>
        <td data-label="user"><${User} name=${client.user} /></td>
        <td data-label="API">${client.api}</td>
        <td data-label="requests">${client.requests}</td>
        <td data-label="bytes">${size(client.bytes)}</td>
        <td data-label="watches">${client.watches}</td></tr>`)}</tbody>
    </table>`}`;
}
