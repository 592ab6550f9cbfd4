// The overview: whether the cluster is well, which member is slow, and what this one does.
import { html } from 'preact';
import { Folded, Later } from './later.js';
import { appendTime, backupIsLate, behind, isSlow, problems, slow } from './problems.js';
import { brief, duration, size } from './text.js';

const loadUsage = async () => (await import('./usage.js')).Usage;
const loadClients = async () => (await import('./audit/clients.js')).Clients;

/** @param {{cluster: Cluster, api: Api, shares: string[]}} props */
export function ClusterView({ cluster, api, shares }) {
  const { now, looks } = cluster;
  return html`
    <section class="cluster" aria-label="Cluster">
      <${Problems} all=${problems(cluster)} />
      <h2>Members</h2>
      ${now ? html`<${Members} now=${now} />` : html`<p>Asking the members…</p>`}
      <${Folded} summary="Busiest clients" load=${loadClients} api=${api} user=${api.session.user} />
      ${now && looks.length > 0 && html`
        <${Later} load=${loadUsage} now=${now} looks=${looks} names=${api.names} shares=${shares} />`}
      <p><a href="manual/">Manual</a></p>
    </section>`;
}

/** @param {{all: Problem[]}} props */
const Problems = ({ all }) => html`
  <ul class="problems" role="alert" hidden=${!all.length}>${all.map(({ text, help, page, from = '' }) => html`
    <li key=${text}><strong>${text}.</strong> ${help} <a href=${`${from}manual/${page}`}>What to do</a></li>`)}</ul>`;

/** @param {{now: Overview}} props */
function Members({ now }) {
  const alarms = now.members.flatMap((m) => (
    [m.status?.v3Full && 'NOSPACE', m.differs && 'CORRUPT'].filter(Boolean).map((a) => `${a} on ${m.name}`)));
  alarms.push(...now.raised ?? []);
  return html`
    <table class="members stacks">
      <thead><tr><th>member</th><th>state</th>
        <th title="How long a sync of its log takes: mean of the last few">disk</th>
        <th title="How long it takes to acknowledge what the leader sends: mean of the last few writes">replication</th>
        <th title="The last entry of the log that it has applied">index</th>
        <th>version</th><th>address for clients</th></tr></thead>
      <tbody>${now.members.map((m) => html`<${Member} key=${m.id} now=${now} m=${m} />`)}</tbody>
    </table>
    <p>Alarms: <span class=${alarms.length ? 'bad' : ''}>${alarms.join(', ') || 'none'}</span></p>
    <${Backups} now=${now} />`;
}

/** @param {{now: Overview}} props */
function Backups({ now }) {
  const each = now.members.flatMap((m) => {
    if (!m.status?.backup) return [];
    const age = m.status.backup.ageSeconds;
    const text = age === null ? `none yet on ${m.name}` : `up to date ${duration(age)} ago on ${m.name}`;
    return [html`<span class=${backupIsLate(m) ? 'bad' : ''}>${text}</span>`];
  });
  const none = html`<a href="manual/backup.md#scheduled-backups">none are scheduled</a>`;
  return html`<p>Backups: ${each.length ? each.flatMap((one, i) => (i ? [', ', one] : [one])) : none}</p>`;
}

// A narrow screen stacks the cells, and puts data-label before each.
/** @param {{now: Overview, m: Member}} props */
function Member({ now, m }) {
  const { status } = m;
  /** @param {number} seconds */
  const time = (seconds) => (seconds ? html`<span class=${seconds > slow ? 'bad' : ''}>${brief(seconds)}</span>` : '–');
  const late = behind(now, m);
  return html`<tr>
    <td><strong>${m.name || 'new'}</strong> <small>${m.id}</small></td>
    <td data-label="state">${state(now, m)}</td>
    <td data-label="disk">${status && html`${time(status.syncSeconds)} <small>${status.diskFree >= 2 ** 60 ? 'no limit' : `${size(status.diskFree)} free`}</small>`}</td>
    <td data-label="replication">${status && m.id !== now.leader && time(appendTime(now, m))}</td>
    <td data-label="index">${status && html`${status.applied} ${late > 0 && html`<small>${late} behind</small>`}`}</td>
    <td data-label="version">${status?.version}</td>
    <td data-label="address">${m.clientURLs?.map((url) => html`
      <a href=${url + '/ui/#cluster'}>${url.replace(/^.*:\/\//, '')}</a>${' '}`)}</td></tr>`;
}

/** @param {Overview} now @param {Member} m */
function state(now, m) {
  if (!m.name) return m.connected ? 'starts' : html`<span class="bad">not started</span>`;
  if (!m.connected) return html`<span class="bad">cannot be reached</span>`;
  if (m.status?.quarantined) return html`<span class="bad">quarantined</span>`;
  if (m.status?.diskFull) return html`<span class="bad">disk full</span>`;
  const role = m.replica ? 'read replica' : m.learner ? 'learner, without a vote' : 'follows';
  const part = m.id === now.leader ? 'leads' : role;
  const flaw = m.differs ? 'differs' : isSlow(now, m) && 'slow';
  return flaw ? html`${part}, <strong class="bad">${flaw}</strong>` : part;
}
