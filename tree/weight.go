package tree

// What a node takes in memory besides its name and its value, in bytes.
const (
	fileWeight = 48
	dirWeight  = 200
	// ttlWeight is added for a TTL, and so is the node's path, which the index of expirations keeps.
	ttlWeight = 160
)

// load is what a directory adds up of the nodes below it. One more byte would put each directory
// into a larger size class of the allocator.
type load struct {
	nodes    int32
	expiring int32  // nodes with a TTL
	bytes    int64  // see Size
	overhead int64  // further bytes that hold them in memory
	modified uint64 // the sum of those indexes, modulo 2^64
}

func (l load) size() Size { return Size{int64(l.nodes), l.bytes} }

func (l *load) add(o load) {
	l.nodes += o.nodes
	l.expiring += o.expiring
	l.bytes += o.bytes
	l.overhead += o.overhead
	l.modified += o.modified
}

func (l load) minus(o load) load {
	l.add(load{-o.nodes, -o.expiring, -o.bytes, -o.overhead, -o.modified})
	return l
}

// under is the load below n as the parent of n counts it: each path has grown by the name of n.
func (l load) under(n *Node) load {
	l.overhead += int64(l.expiring)*(int64(n.name)+1) + int64(l.nodes)*parentWeight(n.Name())
	return l
}

// parentWeight is what a directory adds to each node below it. A snapshot has the whole path of every
// node, so without it a few deep keys would make snapshots of gigabytes.
func parentWeight(name string) int64 { return int64(1 + len(name)/8) }

// load is that of the node with everything below it; nothing for nil.
func (n *Node) load() load {
	if n == nil {
		return load{}
	}
	l := load{nodes: 1, bytes: int64(len(n.text())), overhead: fileWeight, modified: n.modified}
	if d := n.dir(); d != nil {
		l.overhead = dirWeight
		l.add(d.below.under(n))
	}
	if n.Expiration() != 0 {
		l.add(load{overhead: ttlWeight + int64(n.name) + 1, expiring: 1})
	}
	return l
}

// Weight is about how many bytes of memory the node takes with everything below it; 0 for nil. It
// is kept up to date, and is the same on all members.
func (n *Node) Weight() int64 {
	l := n.load()
	return l.bytes + l.overhead
}

// Expiring counts the nodes with a TTL at and below the node.
func (n *Node) Expiring() int64 { return int64(n.load().expiring) }

// WeightOf is what a node adds to the Weight of the first element of its path, together with the
// directories that are made for it after path[:there].
func WeightOf(path string, there, valueBytes int, dir, expires bool) (weight int64) {
	var parents int64
	for from := 0; from < len(path); {
		end := elementEnd(path, from)
		if end > there || end == len(path) {
			weight += int64(end-from-1) + dirWeight + parents
		}
		parents, from = parents+parentWeight(path[from+1:end]), end
	}
	if !dir {
		weight += int64(fileWeight + valueBytes - dirWeight)
	}
	if expires {
		weight += int64(ttlWeight + len(path))
	}
	return weight
}
