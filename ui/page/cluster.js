// What the page asks to know how the cluster is. problems.js judges the answers.
import { useEffect } from 'preact';
import { request } from './api.js';
import { problems } from './problems.js';

const often = 3000; // ms between two looks while somebody looks at the cluster, or something is wrong
const seldom = 30000; // otherwise
const kept = 100; // looks that a plot shows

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

/** @param {boolean} closely */
async function look(closely) {
  const [now, metrics] = await Promise.all([
    request('cluster.json').then((r) => r.json()),
    closely ? request('/metrics').then((r) => r.text()).then(parse) : null,
  ]);
  return { now, sample: metrics && { at: Date.now(), metrics } };
}

// Look looks at the cluster while the page can be seen: closely if it is what is shown. looked changes what is known of it: how it is
// now, or that nobody answers, and looks, which are those with metrics. There is nothing to draw.
/** @param {{closely: boolean, cluster: Cluster, looked: State<Cluster>[1]}} props */
export function Look({ closely, cluster, looked }) {
  const wrong = problems(cluster).length > 0;
  useEffect(() => {
    const once = async () => {
      if (document.hidden) return;
      try {
        const { now, sample } = await look(closely);
        looked(({ looks }) => ({ now, lost: false, looks: sample ? [...looks.slice(-kept), sample] : looks }));
      } catch {
        looked((old) => ({ ...old, lost: true }));
      }
    };
    once();
    const timer = setInterval(once, closely || wrong ? often : seldom);
    document.addEventListener('visibilitychange', once);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', once);
    };
  }, [closely, wrong]);
  return null;
}
