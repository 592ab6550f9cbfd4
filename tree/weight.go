package tree

import "strings"

// What a node takes in memory besides its name and its value, in bytes.
const (
	fileWeight = 48
	dirWeight  = 200
	// ttlWeight is added for a TTL, and so is the node's path, which the index of expirations keeps.
	ttlWeight = 160
)

// load is a Size, and what it takes to hold that in memory.
type load struct {
	Size
	overhead int64 // in bytes
	expiring int64 // nodes with a TTL
}

func (l *load) add(o load) {
	l.Size.add(o.Size)
	l.overhead += o.overhead
	l.expiring += o.expiring
}

func (l load) minus(o load) load {
	return load{Size{l.Nodes - o.Nodes, l.Bytes - o.Bytes}, l.overhead - o.overhead, l.expiring - o.expiring}
}

// under is the load as the parent of n counts it: each path has grown by the name of n.
func (l load) under(n *Node) load {
	l.overhead += l.expiring * (int64(n.name) + 1)
	return l
}

// load is that of the node with everything below it; nothing for nil.
func (n *Node) load() load {
	if n == nil {
		return load{}
	}
	l := load{Size: Size{1, int64(len(n.text()))}, overhead: fileWeight}
	if d := n.dir(); d != nil {
		l.overhead = dirWeight
		l.add(d.below)
	}
	if n.Expiration() != 0 {
		l.add(load{overhead: ttlWeight, expiring: 1})
	}
	return l.under(n)
}

// Weight is about how many bytes of memory the node takes with everything below it; 0 for nil. It
// is kept up to date, and is the same on all members.
func (n *Node) Weight() int64 {
	l := n.load()
	return l.Bytes + l.overhead
}

// WeightOf is what one node adds to the Weight of the first element of its path.
func WeightOf(path string, valueBytes int, dir, expires bool) int64 {
	weight := len(path) - strings.LastIndexByte(path, '/') - 1
	if dir {
		weight += dirWeight
	} else {
		weight += fileWeight + valueBytes
	}
	if expires {
		weight += ttlWeight + len(path)
	}
	return int64(weight)
}
