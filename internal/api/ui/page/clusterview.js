// The overview: whether the cluster is well, which member is slow, and what this one does.
import { html } from 'preact';
import { Folded, Later } from './later.js';
import { problems } from './problems.js';
import { brief, duration, size } from './text.js';

const loadUsage = async () => (await import('./usage.js')).Usage;
const loadRecent = async () => (await import('./audit/recent.js')).Recent;
const loadClients = async () => (await import('./audit/clients.js')).Clients;

// withCommands sets the parts in backticks as code.
/** @param {string} help */
const withCommands = (help) => help.split(/`([^`]+)`/).map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));

/** @param {{cluster: Cluster, api: Api, shares: string[]}} props */
export function ClusterView({ cluster, api, shares }) {
  const { now, looks, lost } = cluster;
  const showsRecent = api.session.known || !now?.leader; // v3 cannot tell rights without a leader
  return html`
    <section class="cluster" aria-label="Cluster">
      <h1>Cluster</h1>
      <${Problems} all=${problems(cluster)} />
      <div class="title"><h2>Members</h2>
        <p class="dim">${now && (lost ? 'As they were last seen.' : now.members.length > 1 && now.quorum)}</p></div>
      ${now ? html`<${Members} now=${now} lost=${lost} />` : html`<p>Asking the members…</p>`}
      ${!lost && now?.notes?.map(({ text, help, page }) => html`
        <p key=${text} class="note">${text}. ${withCommands(help)} <a href=${`manual/${page}`} target="_blank">What to do</a></p>`)}
      ${now && showsRecent && html`
        <${Later} load=${loadRecent} api=${api} passwords=${now.passwords} holder=${cluster.holder} />`}
      <${Folded} summary="Busiest clients" load=${loadClients} api=${api} />
      ${now && looks.length > 0 && html`
        <${Later} load=${loadUsage} now=${now} looks=${looks} names=${api.names} shares=${shares} />`}
    </section>`;
}

/** @param {{all: Problem[]}} props */
const Problems = ({ all }) => html`
  <ul class="problems" role="alert" hidden=${!all.length}>${all.map(({ text, help, page, from = '' }) => html`
    <li key=${text}><strong>${text}.</strong> ${withCommands(help)} <a href=${`${from}manual/${page}`} target="_blank">What to do</a></li>`)}</ul>`;

/** @param {Overview} now */
const hasSites = (now) => now.members.some((m) => m.site);

/** @param {{now: Overview, lost: boolean}} props */
function Members({ now, lost }) {
  const alarms = now.members.flatMap((m) => (
    [m.status?.v3Full && 'NOSPACE', m.differs && 'CORRUPT'].filter(Boolean).map((a) => `${a} on ${m.name}`)));
  alarms.push(...now.raised ?? []);
  return html`
    <table class="members">
      <thead><tr><th>member</th>${hasSites(now) && html`<th>site</th>`}<th>role</th><th>health</th>
        <th title="How long a sync of its log takes: mean of the last few">disk</th>
        <th title="How long it takes to acknowledge what the leader sends: the faster of the last two writes">replication</th>
        <th title="The last entry of the log that it has applied">index</th>
        <th>version</th><th>address for clients</th></tr></thead>
      <tbody>${now.members.map((m) => html`<${Member} key=${m.id} now=${now} m=${m} lost=${lost} />`)}</tbody>
    </table>
    <div class="facts">
      <p>Alarms: <span class=${alarms.length ? 'bad' : ''}>${alarms.join(', ') || 'none'}</span></p>
      <${Backups} now=${now} />
      <${Offsite} now=${now} />
    </div>`;
}

/** @param {{now: Overview}} props */
function Offsite({ now }) {
  const found = now.offsite;
  if (!found) return null;
  const text = found.ageSeconds === null ? 'none yet' : `${duration(found.ageSeconds)} ago`;
  return html`<p>Last offsite backup: <span class=${found.late ? 'bad' : ''}>${text}</span></p>`;
}

/** @param {{now: Overview}} props */
function Backups({ now }) {
  const each = now.members.flatMap((m) => {
    if (!m.status?.backup) return [];
    const age = m.status.backup.ageSeconds;
    const text = age === null ? `none yet on ${m.name}` : `${duration(age)} ago on ${m.name}`;
    return [html`<span class=${m.backupLate ? 'bad' : ''}>${text}</span>`];
  });
  if (!each.length && now.offsite) return null;
  if (!each.length) return html`<p>Backups: <a href="manual/backup.md#scheduled-backups" target="_blank">none are scheduled</a></p>`;
  return html`<p>Last backup: ${each.flatMap((one, i) => (i ? [', ', one] : [one]))}</p>`;
}

const slow = 0.1; // seconds from which a disk's time is marked
const idle = 'idle'; // no write was timed within the last minute

// A narrow screen shows a card for each member, and puts data-label before each figure.
/** @param {{now: Overview, m: Member, lost: boolean}} props */
function Member({ now, m, lost }) {
  const { status } = m;
  /** @param {number} seconds */
  const time = (seconds, limit = Infinity) => (seconds ? html`<span class=${seconds > limit ? 'bad' : ''}>${brief(seconds)}</span>` : idle);
  const { tone, text } = healthOf(now, m, lost);
  return html`<tr class=${tone === 'bad' ? 'unwell' : ''}>
    <td><strong>${m.name || 'new'}</strong> <small>${m.id}</small></td>
    ${hasSites(now) && html`<td data-label="site">${m.site}</td>`}
    <td>${m.id === now.leader ? html`<strong class="leader">leader</strong>` : m.role}${m.avoidsLeadership && html` <small>avoids leading</small>`}</td>
    <td><span class="state ${tone}">${text}</span>
      ${!lost && !!status?.uptimeSeconds && html` <small>up ${duration(status.uptimeSeconds)}</small>`}</td>
    <td data-label="disk">${status && html`${time(status.syncSeconds, slow)} <small>${status.diskFree >= 2 ** 60 ? 'no limit' : `${size(status.diskFree)} free`}</small>`}</td>
    <td data-label="replication">${status && !!now.leader && m.id !== now.leader && time(m.replicationSeconds)}</td>
    <td data-label="index">${status && html`${status.applied} ${m.behind > 0 && html`<small>${m.behind} behind</small>`}`}</td>
    <td data-label="version">${status?.version}</td>
    <td data-label="address">${m.clientURLs?.map((url) => html`
      <a href=${url + '/ui/#cluster'}>${url.replace(/^.*:\/\//, '')}</a>${' '}`)}</td></tr>`;
}

/** @param {Overview} now @param {Member} m @param {boolean} lost */
function healthOf(now, m, lost) {
  if (lost) return m.id === now.self ? { tone: 'bad', text: 'no answer' } : { tone: 'dim', text: 'unknown' };
  if (m.troubled) return { tone: 'bad', text: m.health };
  return { tone: m.health === 'healthy' ? 'good' : 'dim', text: m.health };
}
