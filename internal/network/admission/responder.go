package admission

import (
	"fmt"
	"net/http"
	"strconv"
)

// This file decides whether a response comes from a member of this cluster. Any server may have a
// member's address, so a member calls CheckResponder before it acts on what a peer URL has said.
//
// etcd and every release of Pando name their cluster in the responses to raft's requests, to a peer.Route
// and to /members. The check guards against accidents. Only peer TLS guards against a forger.

// CheckResponder returns a *ForeignResponder unless a member of the cluster has sent the response. cluster must not be 0.
func CheckResponder(cluster uint64, resp *http.Response) error {
	named := ClusterOf(resp)
	if named == cluster {
		return nil
	}
	asked := resp.Request.URL
	return &ForeignResponder{URL: asked.Scheme + "://" + asked.Host, Status: resp.StatusCode, Cluster: named}
}

// ClusterOf returns the cluster that a response names, or 0. A server that mirrors the request's headers
// names no cluster. X-Server-From gives such a server away, because only requests carry that header.
func ClusterOf(resp *http.Response) uint64 {
	if resp.Header.Get("X-Server-From") != "" {
		return 0
	}
	id, err := strconv.ParseUint(resp.Header.Get("X-Etcd-Cluster-Id"), 16, 64)
	if err != nil {
		return 0
	}
	return id
}

// ForeignResponder is the error for a response that does not name this cluster.
type ForeignResponder struct {
	URL     string // the scheme and the address that were asked
	Status  int
	Cluster uint64 // the other cluster that the response names, or 0
}

// Error names the address, the status and the likely cause.
func (f *ForeignResponder) Error() string {
	seen := fmt.Sprintf("%s responds with status %d", f.URL, f.Status)
	switch {
	case f.Cluster != 0:
		return fmt.Sprintf("%s as a member of cluster %x: cluster ID mismatch", seen, f.Cluster)
	case f.Status == http.StatusServiceUnavailable:
		return seen + ": the member is starting or stopping, or a reverse proxy cannot reach it"
	case f.FromGateway():
		return seen + ": a reverse proxy cannot reach the member"
	case f.Status == http.StatusBadRequest:
		return seen + ": either this was an HTTP request to an HTTPS server, or the server is no member of this cluster"
	}
	return seen + ", and is not the peer port of a member of this cluster"
}

// FromGateway reports whether the status is how a reverse proxy says that its server is down.
func (f *ForeignResponder) FromGateway() bool {
	return f.Status >= http.StatusBadGateway && f.Status <= http.StatusGatewayTimeout
}
