import { html } from 'preact';
import { appendTime, behind, isSlow, problems, slow } from './problems.js';
import { brief, duration, size } from './text.js';

// sum adds up a metric of all requests but the page's own.
function sum(metrics, name) {
  let total = 0;
  for (const [key, value] of metrics) if (key.startsWith(name) && !/route="(ui|metrics)"/.test(key)) total += value;
  return total;
}

// ClusterView answers whether the cluster is well, which member is slow, and what this one does.
export function ClusterView({ cluster }) {
  const { now, looks } = cluster;
  const latest = looks.at(-1);
  const self = now?.members.find((m) => m.id === now.self);
  return html`
    <section class="cluster" aria-label="Cluster">
      <${Problems} all=${problems(cluster)} />
      <h2>Members</h2>
      ${!now ? html`<p>Asking the members…</p>` : html`<div class="wide"><table>
        <tr><th>member</th><th>state</th><th title="How long a sync of its log takes: mean of the last few">disk</th>
          <th title="How long it takes to acknowledge what the leader sends: mean of the last few writes">replication</th>
          <th title="The last entry of the log that it has applied">index</th><th>version</th><th>address for clients</th></tr>
        ${now.members.map((m) => html`<${Member} key=${m.id} now=${now} m=${m} />`)}
      </table></div>`}
      ${latest && html`<h2>This member${self?.name && `: ${self.name}`}</h2><${Plots} looks=${looks} /><${Numbers} metrics=${latest.metrics} />`}
      <p><a href="manual/">Manual</a></p>
    </section>`;
}

const Problems = ({ all }) => html`
  <ul class="problems" role="alert" hidden=${!all.length}>${all.map(({ text, help, page, from = '' }) => html`
    <li key=${text}><strong>${text}.</strong> ${help} <a href=${`${from}manual/${page}`}>What to do</a></li>`)}</ul>`;

function Member({ now, m }) {
  const { status } = m;
  const time = (seconds) => (seconds ? html`<span class=${seconds > slow ? 'bad' : ''}>${brief(seconds)}</span>` : '–');
  const late = behind(now, m);
  return html`<tr>
    <td><strong>${m.name || 'new'}</strong> <small>${m.id}</small></td>
    <td>${state(now, m)}</td>
    <td>${status && html`${time(status.syncSeconds)} <small>${size(status.diskFree)} free</small>`}</td>
    <td>${status && m.id !== now.leader && time(appendTime(now, m))}</td>
    <td>${status?.applied} ${late > 0 && html`<small>${late} behind</small>`}</td>
    <td>${status?.version}</td>
    <td>${m.clientURLs?.map((url) => html`<a href=${url + '/ui/#cluster'}>${url.replace(/^.*:\/\//, '')}</a> `)}</td></tr>`;
}

function state(now, m) {
  if (!m.name) return m.connected ? 'starts' : html`<span class="bad">not started</span>`;
  if (!m.connected) return html`<span class="bad">cannot be reached</span>`;
  if (m.status?.diskFull) return html`<span class="bad">disk full</span>`;
  const part = m.id === now.leader ? 'leads' : m.learner ? 'catches up, without a vote' : 'follows';
  return isSlow(now, m) ? html`${part}, <strong class="bad">slow</strong>` : part;
}

function Plots({ looks }) {
  // What a counter grew by from look to look, in a second.
  const rate = (name) => looks.slice(1).map((look, i) => {
    const grown = sum(look.metrics, name) - sum(looks[i].metrics, name);
    return Math.max(0, grown) / ((look.at - looks[i].at) / 1000);
  });
  const requests = rate('pando_http_request_duration_seconds_count');
  const spent = rate('pando_http_request_duration_seconds_sum');
  const latency = spent.map((s, i) => (requests[i] ? s / requests[i] : 0));
  const memory = looks.map((look) => look.metrics.get('process_resident_memory_bytes') ?? 0);
  return html`
    <div class="plots">
      <${Plot} name="Requests a second" values=${requests} text=${(n) => n.toFixed(n < 10 ? 1 : 0)} />
      <${Plot} name="Time of a request" values=${latency} text=${(n) => (n ? brief(n) : '–')} />
      <${Plot} name="Memory" values=${memory} text=${size} />
    </div>`;
}

function Plot({ name, values, text }) {
  const top = Math.max(...values, 1e-9);
  const drawn = values.length === 1 ? [values[0], values[0]] : values; // one point makes no line
  const step = 200 / (drawn.length - 1);
  const points = drawn.map((v, i) => `${i * step},${40 - (v / top) * 36}`).join(' ');
  const last = values.length ? text(values.at(-1)) : '…';
  return html`
    <figure>
      <figcaption>${name} <strong>${last}</strong></figcaption>
      <svg viewBox="0 0 200 42" preserveAspectRatio="none" role="img" aria-label=${`${name}: now ${last}, highest ${text(top)}`}>
        <polyline points=${points} />
      </svg>
    </figure>`;
}

const shortHistory = 60; // seconds

function Numbers({ metrics }) {
  const metric = (name) => metrics.get(name) ?? 0;
  const reach = metric('pando_history_window_seconds');
  const events = metric('pando_history_events');
  return html`
    <dl>
      <dt>v2 keys and directories</dt>
      <dd>${metric('pando_tree_keys')} (${size(metric('pando_tree_bytes'))})</dd>
      <dt>Waiting watches</dt><dd>${metric('pando_watchers')}</dd>
      <dt>History</dt><dd>${events} events, from the last ${duration(reach)}
        ${events > 900 && reach < shortHistory && html`<br />A watcher that is away for longer has to read everything again.${' '}
          <a href="manual/limits.md">--event-history</a> keeps more.`}</dd>
      <dt>Last snapshot</dt><dd>${metric('pando_snapshot_size_bytes') ? size(metric('pando_snapshot_size_bytes')) : 'none since the start'}</dd>
    </dl>`;
}
