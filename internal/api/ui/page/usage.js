// What this member's APIs hold and are asked, from its metrics.
import { html } from 'preact';
import { Plot, scales } from './plot.js';
import { duration, size } from './text.js';

// The histograms of the APIs' requests. Watches and locks are left out, because they wait for
// others. So are probes and the page's own requests.
const v2Requests = /^pando_http_request_duration_seconds_(count|sum)\{.*route="(keys|self)"/;
const v3Requests = /^grpc_server_handling_seconds_(count|sum)\{.*grpc_service="etcdserverpb\..*grpc_type="unary"/;

/** @typedef {(name: string) => number} Metric */

/** @param {{now: Overview, looks: Sample[], names: Names, shares: string[]}} props */
export function Usage({ now, looks, names, shares }) {
  /** @type {Metric} */
  const metric = (name) => looks.at(-1)?.metrics.get(name) ?? 0;
  const self = now.members.find((m) => m.id === now.self);
  const memory = looks.map((look) => look.metrics.get('process_resident_memory_bytes') ?? 0);
  const snapshot = metric('pando_snapshot_size_bytes');
  return html`
    <h2>This member${self?.name && `: ${self.name}`}</h2>
    <div class="usage">
      ${now.v2 && html`<${Group} name="v2 API">
        <${Requests} looks=${looks} histogram=${v2Requests} /><${V2} metric=${metric} /><//>`}
      ${now.v3 && html`<${Group} name="v3 API">
        <${Requests} looks=${looks} histogram=${v3Requests} /><${V3} metric=${metric} /><//>`}
      <${Group} name="Server">
        <${Plot} name="Memory" values=${memory} looks=${looks} scale=${scales.bytes} />
        <dl>
          <dt>Last snapshot</dt><dd>${snapshot ? size(snapshot) : 'none since the start'}</dd>
          <dt>Shared directories</dt><dd><${Shares} count=${now.shares} names=${names} shares=${shares} /></dd>
        </dl>
      <//>
    </div>`;
}

/** @param {{name: string, children: unknown}} props */
const Group = ({ name, children }) => html`<div role="group" aria-label=${name}><h3>${name}</h3>${children}</div>`;

/** @param {{looks: Sample[], histogram: RegExp}} props */
function Requests({ looks, histogram }) {
  const totals = looks.map(({ at, metrics }) => {
    /** @type {Record<string, number>} */
    const total = { at, count: 0, sum: 0 };
    for (const [name, value] of metrics) {
      const part = histogram.exec(name)?.[1];
      if (part) total[part] += value;
    }
    return total;
  });
  // Counters begin at 0 after a restart.
  /** @param {string} part */
  const growth = (part) => totals.slice(1).map((total, i) => Math.max(0, total[part] - totals[i][part]));
  const [ms, counts, seconds] = ['at', 'count', 'sum'].map(growth);
  return html`
    <div class="plots">
      <${Plot} name="Requests a second" values=${counts.map((n, i) => (1000 * n) / (ms[i] || 1))}
        looks=${looks} scale=${scales.rate} />
      <${Plot} name="Time of a request" values=${counts.map((n, i) => n && seconds[i] / n)}
        looks=${looks} scale=${scales.time} />
    </div>`;
}

/** @param {{api: string, used: number, quota: number}} props */
const Size = ({ api, used, quota }) => html`
  <dt>Size</dt><dd>${size(used)}${quota ? html` of ${size(quota)}${' '}
    <meter aria-label=${`Quota of ${api} in use`} value=${used / quota} high="0.8" optimum="0" />` : ', no quota'}</dd>`;

const shortHistory = 60; // seconds

/** @param {{metric: Metric}} props */
function V2({ metric }) {
  const reach = metric('pando_history_window_seconds');
  const events = metric('pando_history_events');
  return html`
    <dl>
      <dt>Keys and directories</dt><dd>${metric('pando_tree_keys')} (${size(metric('pando_tree_bytes'))})</dd>
      <${Size} api="v2" used=${metric('pando_v2_bytes')} quota=${metric('pando_v2_quota_bytes')} />
      <dt>Watches</dt><dd>${metric('pando_watchers')}</dd>
      <dt>History</dt><dd>${events} events, from the last ${duration(reach)}</dd>
    </dl>
    ${events > 900 && reach < shortHistory && html`
      <p>A watcher that is away for longer has to read everything again.<br />
        <a href="manual/reference/limits.md" target="_blank">--event-history</a> keeps more.</p>`}`;
}

/** @param {{metric: Metric}} props */
function V3({ metric }) {
  return html`
    <dl>
      <dt>Keys</dt><dd>${metric('etcd_debugging_mvcc_keys_total')}</dd>
      <${Size} api="v3" used=${metric('etcd_mvcc_db_total_size_in_use_in_bytes')} quota=${metric('etcd_server_quota_backend_bytes')} />
      <dt>Leases</dt><dd>${metric('pando_v3_leases')}</dd>
      <dt>Watches</dt><dd>${metric('etcd_debugging_mvcc_watcher_total')}</dd>
    </dl>`;
}

// Anybody may know how many directories are shared. With passwords, only root is told which.
/** @param {{count: number, names: Names, shares: string[]}} props */
const Shares = ({ count, names, shares }) => (shares.length
  ? shares.map((dir, i) => html`${i > 0 && ', '}<a href=${names.link(dir)}><bdi>${names.title(dir)}</bdi></a>`)
  : count || 'none');
