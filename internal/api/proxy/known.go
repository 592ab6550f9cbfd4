package proxy

import "slices"

// knownCluster is the cluster that the proxy works for. etcd and earlier releases write and read only
// PeerURLs, and ignore the other fields.
type knownCluster struct {
	PeerURLs  []string
	ID        uint64   `json:",omitempty,string"` // 0: no member has answered yet
	NamedURLs []string `json:",omitempty"`        // as in Cluster
}

func (k knownCluster) equal(other knownCluster) bool {
	return k.ID == other.ID && slices.Equal(k.PeerURLs, other.PeerURLs) && slices.Equal(k.NamedURLs, other.NamedURLs)
}

// continuesAs reports whether c is this cluster, or looks like a restore of it, which has a new ID. A
// stranger has only got the address of one member, under another name, and has members elsewhere.
// replies are those of all known peer URLs.
func (k knownCluster) continuesAs(c Cluster, replies []reply) bool {
	if k.ID == 0 || k.ID == c.ID {
		return true
	}
	isNew := func(url string) bool { return !slices.Contains(k.PeerURLs, url) }
	if !slices.ContainsFunc(c.PeerURLs, isNew) {
		return true
	}
	isKnown := func(named string) bool { return slices.Contains(k.NamedURLs, named) }
	if slices.ContainsFunc(c.NamedURLs, isKnown) {
		return true
	}
	votes := 0
	for _, r := range replies {
		if r.err == nil && r.ID == c.ID {
			votes++
		}
	}
	return votes >= 2 && 2*votes > len(replies)
}
