import { html } from 'preact';
import { hiddenNote } from './text.js';

// LeftOut says that a list lacks v2's hidden keys, and offers them to a user who may list them.
/** @param {{api: Api, showHidden(): void}} props */
export const LeftOut = ({ api, showHidden }) => html`
  <p class="dim">${api.session.restricted ? hiddenNote
    : html`Names that begin with _ are left out. <button onClick=${() => showHidden()}>Include them</button>`}</p>`;
