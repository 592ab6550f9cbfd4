// What is wrong with a cluster. The server judges that (internal/cluster/status/overview), unless it does not answer.

// problems lists what is wrong, the worst first.
/** @type {(cluster: Cluster) => Problem[]} */
export function problems({ now, lost }) {
  if (lost) {
    const help = 'Is it running? The last line of its log says why it ended.';
    const other = now?.members.find((m) => m.id !== now.self && m.clientURLs?.length); // which has the manual, too
    return [{ text: 'This member does not answer', help, page: 'reference/troubleshooting.md', from: other && other.clientURLs?.[0] + '/ui/' }];
  }
  if (!now) return [];
  // During an upgrade, a load balancer may pass the request to a member that sends no verdict.
  return now.problems ?? [{ text: 'This member is older than the page', help: 'Reload the page.', page: 'install.md' }];
}
