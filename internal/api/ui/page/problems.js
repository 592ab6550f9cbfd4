// What is wrong with a cluster. The server judges that (internal/cluster/status/overview), unless it does not answer.

const silent = { text: 'This member does not answer', help: 'Is it running? The last line of its log says why it ended.' };

// A browser does not tell the page why a handshake has failed.
const silentOrRefusing = {
  text: 'This member does not answer, or refuses your certificate',
  help: 'Has the certificate expired, or been revoked? If not, is the member running? Its log says which.',
};

// problems lists what is wrong, the worst first.
/** @type {(cluster: Cluster) => Problem[]} */
export function problems({ now, lost, holder }) {
  if (lost) {
    const { text, help } = holder ? silentOrRefusing : silent;
    // A member that has responded at the last look has the manual, too.
    const other = now?.members.find((m) => m.id !== now.self && m.status && m.clientURLs?.length);
    return [{ text, help, page: 'reference/troubleshooting.md', from: other && other.clientURLs?.[0] + '/ui/' }];
  }
  return now?.problems ?? [];
}
