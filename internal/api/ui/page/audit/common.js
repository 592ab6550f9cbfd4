// What the views of the history and of the busiest clients share.
import { html } from 'preact';
import { ApiError } from '../api.js';
import { visible } from '../escapes.js';

// askAsRoot sends no request for a user who is known not to be root, because each refusal is recorded.
/** @param {Api} api @param {string} path @param {AbortSignal} signal */
export async function askAsRoot(api, path, signal) {
  if (!api.session.manages) throw new ApiError(401, {});
  return (await api.request(path, { signal })).json();
}

// Refusal says why there is no answer. what is the thing that was asked for.
/** @param {{error: Failure, what: string}} props */
export function Refusal({ error, what }) {
  if (error.denied) return html`<p role="status">With passwords, only root may see ${what}. Sign in as root.</p>`;
  if (error.status === 404) return html`<p role="status">This member cannot show ${what}.</p>`;
  return html`<p class="bad" role="alert">${visible(error.message)}</p>`;
}

// Gaps says what an answer lacks, in the server's words.
/** @param {{gaps: Gap[] | null}} props */
export const Gaps = ({ gaps }) => !!gaps?.length && html`
  <ul class="problems" aria-label="What is missing">${gaps.map(({ message }) => html`
    <li>${visible(message[0].toUpperCase() + message.slice(1))}.</li>`)}</ul>`;

/** @param {string} time */
export function timeOf(time) {
  const date = new Date(time);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

// User sets the page's own words apart from the names of users.
/** @param {{name: string}} props */
export const User = ({ name }) => (name ? html`<bdi>${visible(name)}</bdi>` : html`<i class="dim">not signed in</i>`);

/** @param {{address: string, forwardedFor?: string}} props */
export const Address = ({ address, forwardedFor }) => html`
  <bdi>${visible(address)}</bdi>${forwardedFor && html`${' '}
    <small title="From X-Forwarded-For, which any client can make up">claims to act for${' '}
      <bdi>${visible(forwardedFor)}</bdi></small>`}`;
