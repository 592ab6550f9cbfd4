// What the page asks to know how the cluster is.
import { useEffect } from 'preact';
import { request } from './api.js';
import { problems } from './problems.js';

const often = 3000; // ms between two looks while somebody looks at the cluster, or something is wrong
const seldom = 30000; // otherwise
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

/** @param {boolean} closely */
async function look(closely) {
  const [now, metrics] = await Promise.all([
    request('/ui/cluster.json', { signal: AbortSignal.timeout(seldom) }).then((r) => r.json()),
    closely ? request('/metrics').then((r) => r.text()).then(parse) : null,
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
  useEffect(() => {
    const once = async () => {
      if (document.hidden) return;
      try {
        const { now, sample } = await look(closely);
        looked(({ looks }) => ({ now, lost: false, looks: sample ? [...looks.filter(isRecent), sample] : looks }));
      } catch {
        looked((old) => ({ ...old, lost: true }));
      }
    };
    once();
    const timer = setInterval(once, pause);
    for (const event of occasions) document.addEventListener(event, once);
    return () => {
      clearInterval(timer);
      for (const event of occasions) document.removeEventListener(event, once);
    };
  }, [closely, pause]);
  return null;
}
