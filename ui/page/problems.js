// What is wrong with a cluster, and what to do. now is an answer that cluster.js got, and m one of its members.
import { brief, duration, size } from './text.js';

/** @typedef {(now: Overview, m: Member) => number} Measure */
/** @template T @typedef {(m: Member, now: Overview) => T} Judge */

// appendTime is how long a member takes to acknowledge what the leader sends; only the leader knows.
/** @type {Measure} */
export const appendTime = (now, m) => now.members.find((l) => l.id === now.leader)?.status?.appends?.[m.id] || 0;

// delay is what makes writes wait for a member: its disk, or the way to it and its disk.
/** @type {Measure} */
const delay = (now, m) => (m.status ? Math.max(m.status.syncSeconds, appendTime(now, m)) : 0);

export const slow = 0.1; // seconds that a write may take

/** @param {Overview} now @param {Member} m */
const isSlow = (now, m) => delay(now, m) > slow;

// behind is how many entries of the log a member has not applied, and the leader has.
/** @type {Measure} */
export function behind(now, m) {
  const leader = now.members.find((l) => l.id === now.leader);
  return leader?.status && m.status ? Math.max(0, leader.status.applied - m.status.applied) : 0;
}

const manyEntries = 5000; // that a member may be behind without being called so
const littleRoom = 512 << 20; // bytes: a few log files and a snapshot
export const nearlyFull = 0.8; // of the quota

/** @param {Member} m */
const quotaUsed = ({ status }) => (status?.v3Quota ? status.v3Bytes / status.v3Quota : 0);
/** @param {Member} m */
const v2QuotaUsed = ({ status }) => (status?.v2Quota ? status.v2Bytes / status.v2Quota : 0);

// backupIsLate allows a round to take as long as the pause before it, and five minutes more.
/** @param {Member} m */
export function backupIsLate({ status }) {
  const backup = status?.backup;
  return !!backup && (backup.failing || (backup.ageSeconds ?? 0) > 2 * backup.everySeconds + 300);
}

// offsite returns the age of the newest upload by any member, or null if none has a bucket. Only
// the leader uploads, so the other members' ages grow. wrong is a sentence, or empty.
/** @param {Overview} now */
export function offsite({ members, leader }) {
  const all = members.flatMap((m) => m.status?.offsite ?? []);
  if (!all.length) return null;
  const ages = all.flatMap((one) => one.ageSeconds ?? []);
  const age = ages.length ? Math.min(...ages) : null;
  const status = members.find((m) => m.id === leader)?.status;
  if (status && !status.offsite) return { age, wrong: 'The leader has no --backup-url.' };
  const { failing, everySeconds } = status?.offsite ?? all[0];
  const late = failing || (age ?? 0) > 3 * everySeconds + 60;
  return { age, wrong: late ? 'Only the leader uploads them. Its log says why it cannot.' : '' };
}

// certificateIsOld: a member renews its certificates when two thirds of their time are left.
/** @param {Member} m */
function certificateIsOld({ status }) {
  const own = status?.certificate;
  return !!own && own.leftSeconds < own.lifeSeconds / 3;
}

const ends = (seconds = 0) => (seconds > 0 ? `expires in ${duration(seconds)}` : 'has expired');

/** @param {Member} m */
const clockAhead = ({ status }) => status?.clockAheadSeconds ?? 0;

// running says how many members may still fail before writes have to wait.
/** @param {Overview} now */
export function running({ members }) {
  const voters = members.filter((m) => !m.learner);
  const reached = voters.filter((m) => m.connected).length;
  const kind = members.some((m) => m.replica) ? 'voters' : 'members';
  return `${reached} of ${voters.length} ${kind} can be reached, and writes need ${Math.floor(voters.length / 2) + 1}.`;
}

// troubles are what a member may have, the worst first.
/** @type {{label: string, has: Judge<unknown>, text: Judge<string>, help: Judge<string>, page: string}[]} */
const troubles = [{
  label: 'quarantined',
  has: (m) => m.status?.quarantined,
  text: (m) => `${m.name} is quarantined`,
  help: (m) => `It ${m.differs ?? 'serves no keys, because its data differs'}.`,
  page: 'troubleshooting.md#members-differ',
}, {
  label: 'data differs',
  has: (m) => m.differs && !m.status?.quarantined,
  text: (m) => `The data of ${m.name} differs`,
  help: (m) => `It ${m.differs}.`,
  page: 'troubleshooting.md#members-differ',
}, {
  label: 'unreachable',
  has: (m) => m.name && !m.connected,
  text: (m) => `${m.name} cannot be reached`,
  help: (m) => (m.replica ? 'It is a read replica, so no write waits for it. ' : '')
    + 'Check that it runs, and that its peer port is open.',
  page: 'clustering.md#replacing-a-member',
}, {
  label: 'disk full',
  has: (m) => m.status?.diskFull,
  text: (m) => `The disk of ${m.name} is full`,
  help: () => 'This member takes no writes. Free some space: it goes on by itself.',
  page: 'troubleshooting.md#the-disk-is-full',
}, {
  label: 'near the v2 quota',
  has: (m) => v2QuotaUsed(m) > nearlyFull,
  text: (m) => `${m.name} uses ${Math.round(100 * v2QuotaUsed(m))} % of the v2 quota`,
  help: () => 'From 87 % on only small directories can grow. Delete keys, or give it more memory.',
  page: 'limits.md#the-quota-of-the-v2-keys',
}, {
  label: 'no room for v3',
  has: (m) => m.status?.v3Full,
  text: (m) => `${m.name} has no room for v3 keys`,
  help: () => 'Its disk or the quota of the v3 API is full.',
  page: 'v3.md#space',
}, {
  label: 'near the v3 quota',
  has: (m) => quotaUsed(m) > nearlyFull && !m.status?.v3Full,
  text: (m) => `${m.name} uses ${Math.round(100 * quotaUsed(m))} % of the v3 quota`,
  help: () => 'At 100 % it refuses puts. Delete keys and compact, or raise the quota.',
  page: 'v3.md#space',
}, {
  label: 'disk nearly full',
  has: (m) => m.status && m.status.diskFree < littleRoom && !m.status.diskFull,
  text: (m) => `The disk of ${m.name} is nearly full`,
  help: (m) => `${size(m.status?.diskFree ?? 0)} are free. Without any, this member takes no writes.`,
  page: 'troubleshooting.md#the-disk-is-full',
}, {
  label: 'wrong clock',
  has: (m) => Math.abs(clockAhead(m)) > 1,
  text: (m) => `The clock of ${m.name} is ${duration(Math.round(Math.abs(clockAhead(m))))} `
    + (clockAhead(m) > 0 ? 'ahead' : 'behind'),
  help: () => "TTLs go by the cluster's time, which needs most clocks to be right. Run NTP on all members.",
  page: 'reference/messages.md#a-clock-is-wrong',
}, {
  label: 'old certificate',
  has: (m) => certificateIsOld(m),
  text: (m) => `The certificate of ${m.name} ${ends(m.status?.certificate?.leftSeconds)}`,
  help: () => 'It should have been renewed. Its log says why it was not.',
  page: 'clustering.md#members-certificates',
}, {
  label: 'slow',
  has: (m, now) => isSlow(now, m),
  text: (m) => `${m.name} is slow`,
  help: (m, now) => `It takes ${brief(delay(now, m))} to store a write. Look at its disk, and at the network.`,
  page: 'troubleshooting.md#the-disk-is-slow',
}, {
  label: 'behind',
  has: (m, now) => behind(now, m) > manyEntries,
  text: (m, now) => `${m.name} is ${behind(now, m)} entries behind`,
  help: () => 'It catches up by itself if its disk and the network let it.',
  page: 'troubleshooting.md#the-disk-is-slow',
}, {
  label: 'backups fail',
  has: (m, now) => now.leader && backupIsLate(m),
  text: (m) => `The backups of ${m.name} fail`,
  help: () => 'Its log says why. The earlier ones are kept.',
  page: 'backup.md#scheduled-backups',
}, {
  label: 'not joined',
  has: (m) => !m.name && !m.connected && m.replica,
  text: () => 'A new member has not finished joining',
  help: (m) => `It is at ${m.peerURLs.join(', ')}. Start it again with the same --join, or remove it.`,
  page: 'clustering.md#a-secure-cluster',
}, {
  label: 'not started',
  has: (m) => !m.name && !m.connected && !m.replica,
  text: () => 'A new member has not started',
  help: (m) => `It was added for ${m.peerURLs.join(', ')}. Start it with --initial-cluster-state existing, or remove it.`,
  page: 'static-cluster.md#add-a-member',
}];

// labelsOf names a member's troubles in a few words each.
/** @param {Overview} now @param {Member} m */
export const labelsOf = (now, m) => troubles.filter(({ has }) => has(m, now)).map(({ label }) => label);

// problems lists what is wrong, the worst first.
/** @type {(cluster: Cluster) => Problem[]} */
export function problems({ now, lost }) {
  if (lost) {
    const help = 'Is it running? The last line of its log says why it ended.';
    const other = now?.members.find((m) => m.id !== now.self && m.clientURLs?.length); // which has the manual, too
    return [{ text: 'This member does not answer', help, page: 'troubleshooting.md', from: other && other.clientURLs?.[0] + '/ui/' }];
  }
  if (!now) return [];
  const found = troubles.flatMap(({ has, text, help, page }) => (
    now.members.filter((m) => has(m, now)).map((m) => ({ text: text(m, now), help: help(m, now), page }))));
  for (const alarm of now.raised ?? []) {
    const help = 'The v3 API takes no keys until somebody runs etcdctl alarm disarm.';
    found.unshift({ text: `The alarm ${alarm} is raised`, help, page: 'v3.md#alarms' });
  }
  const help = offsite(now)?.wrong;
  if (help) found.push({ text: 'The offsite backups are behind', help, page: 'backup.md#back-up-to-a-bucket' });
  if (now.siteDanger) {
    const help = `${now.siteDanger[0].toUpperCase()}${now.siteDanger.slice(1)}.`;
    found.push({ text: 'The cluster depends on one site', help, page: 'clustering.md#sites' });
  }
  if (now.leader) return found;
  return [{ text: 'No member leads, so writes wait', help: running(now), page: 'clustering.md#when-most-members-are-lost' }, ...found];
}
