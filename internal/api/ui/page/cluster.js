// What the page asks to know how the cluster is.
import { useEffect, useRef } from 'preact';
import { holder, request } from './api.js';
import { problems } from './problems.js';

const often = 3000; // ms between two looks while somebody looks at the cluster, or something is wrong
const seldom = 30000; // otherwise
const patience = 5000; // ms between two checks that the member responds, and for each response
const kept = 5 * 60000; // ms that a plot shows at most
const occasions = ['visibilitychange', 'unanswered']; // the events that cause a look at once

// parse reads Prometheus' text format: name{labels} → number.
/** @type {(text: string) => Metrics} */
function parse(text) {
  const all = new Map();
  for (const line of text.split('\n')) {
    const m = /^(\w+(?:\{.*\})?) (\S+)$/.exec(line);
    if (m) all.set(m[1], Number(m[2]));
  }
  return all;
}

// byName puts node2 before node10, and members that have no name yet last.
/** @param {Member} a @param {Member} b */
const byName = (a, b) => (
  Number(!a.name) - Number(!b.name) || a.name.localeCompare(b.name, 'en', { numeric: true }));

// responds asks for something that takes the member no time. An overview may wait for other members.
const responds = () => request('/ui/holder.txt', { signal: AbortSignal.timeout(patience) }, '')
  .then((r) => r.text()).then(() => true, (error) => error.status < 500);

/** @param {boolean} closely @param {AbortSignal} signal */
async function look(closely, signal) {
  const [now, metrics] = await Promise.all([
    request('/ui/cluster.json', { signal }).then((r) => r.json()),
    closely ? request('/metrics', { signal }).then((r) => r.text()).then(parse) : null,
  ]);
  now.members.sort(byName);
  return { now, sample: metrics && { at: Date.now(), metrics } };
}

/** @param {Sample} sample */
const isRecent = ({ at }) => Date.now() - at < kept - often;

// Look looks at the cluster while the page can be seen: closely if it is what is shown. looked changes what is known of it: how it is
// now, or that nobody answers, and looks, which are those with metrics. There is nothing to draw.
/** @param {{closely: boolean, cluster: Cluster, looked: State<Cluster>[1]}} props */
export function Look({ closely, cluster, looked }) {
  const pause = closely || problems(cluster).length ? often : seldom;
  /** @type {Ref<AbortController | null>} */
  const pending = useRef(null); // one look at a time, because a browser allows few connections
  const lose = () => looked((old) => ({ ...old, lost: true }));
  async function once() {
    if (document.hidden) return;
    pending.current?.abort();
    const abort = new AbortController();
    pending.current = abort;
    const limit = setTimeout(() => abort.abort(), seldom);
    try {
      const { now, sample } = await look(closely, abort.signal);
      looked((old) => ({ ...old, now, lost: false, looks: sample ? [...old.looks.filter(isRecent), sample] : old.looks }));
    } catch {
      if (pending.current === abort) lose();
    }
    clearTimeout(limit);
    if (pending.current === abort) pending.current = null;
  }
  useEffect(() => {
    once();
    const timer = setInterval(() => pending.current || once(), pause);
    for (const event of occasions) document.addEventListener(event, once);
    return () => {
      clearInterval(timer);
      for (const event of occasions) document.removeEventListener(event, once);
    };
  }, [closely, pause]);
  useEffect(() => {
    const timer = setInterval(async () => {
      if (document.hidden || await responds()) return;
      pending.current?.abort();
      lose();
    }, patience);
    return () => clearInterval(timer);
  }, []);
  useEffect(() => {
    holder().then((name) => looked((old) => ({ ...old, holder: name })), () => {});
  }, [cluster.lost]);
  return null;
}
