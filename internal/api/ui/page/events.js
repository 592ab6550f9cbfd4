import { html, useLayoutEffect, useState } from 'preact';
import { removed } from './api.js';
import { Excerpt, briefOf } from './excerpt.js';
import { KeyLink } from './listing.js';
import { listen } from './live.js';
import { actions, duration } from './text.js';
import { drawDelay } from './tree.js';

const maxEvents = 100;

/** @typedef {{id: string, index: number, action: string, node: Brief, seen?: Date}} Seen */

// Events lists the changes below a directory, the last one first: those that the server remembers, and
// then each as it happens. The start page omits the values, because others may be watching.
/** @param {{api: Api, name: string}} props */
export function Events({ api, name }) {
  const [events, setEvents] = useState(/** @type {Seen[]} */ ([]));
  useLayoutEffect(() => {
    const abort = new AbortController();
    /** @param {Change[]} more @param {Date} [seen] */
    const add = (more, seen) => abort.signal.aborted || setEvents((old) => {
      const all = new Map(old.map((event) => [event.id, event]));
      for (const { action, node } of more.slice(-maxEvents)) {
        const id = `${node.modifiedIndex} ${node.key}`;
        // What was seen as it happened stays so when the server tells it again.
        if (seen || !all.has(id)) all.set(id, { id, index: node.modifiedIndex, action, seen, node: briefOf(api.decode(node)) });
      }
      return [...all.values()].sort((a, b) => b.index - a.index).slice(0, maxEvents);
    });
    /** @type {Change[]} */
    const waiting = [];
    const reach = name === api.names.top ? maxEvents : undefined; // each change is below the top
    const recall = () => api.remembered?.(name, true, abort.signal, reach).then(add, () => {}); // the listing says what is wrong
    const stop = listen((event) => {
      if (event.action === 'missed') { // the listed events may be another cluster's
        setEvents([]);
        recall();
      }
      if (!api.names.isBelow(event.node.key, name)) return;
      if (!waiting.length) setTimeout(() => add(waiting.splice(0), new Date()), drawDelay);
      waiting.push(event);
    });
    recall();
    return () => {
      abort.abort();
      stop();
    };
  }, [name]);
  return html`
    <h2>What happens here</h2>
    ${!events.length && html`<p class="dim">New changes show here at once. Earlier ones are in the history.</p>`}
    ${events.length > 0 && html`<table class="keys" aria-label="What happens here" aria-live="polite">
      <thead><tr><th class="key">key</th><th>change</th>${name !== api.names.top && html`<th>new value</th>`}<th class="time">seen</th></tr></thead>
      <tbody>${events.map((event) => html`<${Event} key=${event.id} api=${api} dir=${name} event=${event} />`)}</tbody>
    </table>`}`;
}

/** @param {{api: Api, dir: string, event: Seen}} props */
function Event({ api, dir, event }) {
  const { action, node, seen } = event;
  const gone = removed(event);
  const life = node.ttl ? ` for ${duration(node.ttl)}` : node.lease && ' with a lease';
  return html`<tr class=${seen ? 'new' : ''}>
    <td class="key">${api.names.isBelow(node.key, dir) ? html`<${KeyLink} api=${api} node=${node} dir=${dir} />` : 'this directory'}</td>
    <td class="action ${gone ? 'bad' : ''}">${actions[action]}${!gone && life}</td>
    ${dir !== api.names.top && html`<td class="wide">${!gone && !node.dir && html`<${Excerpt} node=${node} />`}</td>`}
    <td class="time">${seen ? seen.toLocaleTimeString() : 'earlier'}</td></tr>`;
}
