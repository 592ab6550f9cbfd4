package quota

import (
	"crypto/rand"
	"path"
	"strings"

	"pando/store"
	"pando/tree"
)

// Plan is what some writes would do to the weight of the keys, if all their conditions held. Its keys
// are those that clients see, such as "/a/b".
type Plan struct {
	view    *store.View
	growth  map[string]int64 // by top-level directory, as in survey
	total   int64
	forTTLs int64 // the part of total for nodes that are there, and get a TTL
	locks   []lock
	made    map[string]bool // the directories of the writes so far
	gross   bool            // a write that makes the keys smaller counts as nothing
}

// Plan begins one from the published state.
func (q *Quota) Plan() *Plan {
	return &Plan{view: q.store.View(), growth: map[string]int64{}, made: map[string]bool{}}
}

// postedName is as long as the name that a POST gives its node. No client can guess it.
var postedName = "/" + rand.Text()[:20]

// atMost is no less than the total of a Plan for a command.
func atMost(c *store.Command) int64 {
	nodes := int64(strings.Count(c.Path, "/") + 1)
	return nodes*(emptyWeight+int64(len(postedName)+len(c.Path))) + int64(len(c.Path)+len(c.Val))
}

// Command adds a PUT or a POST. The records of members, users, roles and tokens count as nothing.
func (p *Plan) Command(c *store.Command) {
	full := path.Join("/", c.Path)
	if c.Method == store.MethodPost {
		full += postedName
	}
	if !strings.HasPrefix(full, store.KeysPrefix+"/") {
		return
	}
	size, dir := len(c.Val), c.Dir
	old, reached := p.view.Root().Lookup(full)
	switch refreshes := c.Refresh != nil && *c.Refresh; {
	case reached < len(full) || c.PrevExist != nil && !*c.PrevExist:
	case old.Dir():
		dir = true
	case refreshes:
		size = len(old.Value())
	}
	if dir && size > 0 { // a conditional write makes a file all the same
		dir = tree.WeightOf(full, 0, 0, true, false) >= tree.WeightOf(full, 0, size, false, false)
	}
	p.put(full, size, dir, c.Expiration != 0)
}

// Put adds the write of a file without a TTL.
func (p *Plan) Put(key string, valueBytes int) { p.put(store.KeysPrefix+key, valueBytes, false, false) }

// PutLeased adds the write of a shared v3 key with a lease. It counts as a file with a TTL.
func (p *Plan) PutLeased(key string, valueBytes int) {
	before := p.total
	p.Put(key, valueBytes)
	p.addLock(store.KeysPrefix+key, p.total-before, true)
}

func (p *Plan) addLock(full string, grows int64, leased bool) {
	if grows <= 0 {
		return
	}
	parent := full[:strings.LastIndexByte(full, '/')]
	in, found := p.view.Root().Lookup(parent)
	p.locks = append(p.locks, lock{bytes: grows, in: in, newDirs: found < len(parent), leased: leased})
}

func (p *Plan) put(full string, size int, dir, expires bool) {
	old, reached := p.view.Root().Lookup(full)
	parent := full[:strings.LastIndexByte(full, '/')]
	if len(parent) > reached {
		if p.made[parent] {
			reached = len(parent)
		}
		p.made[parent] = true
	}
	grows := tree.WeightOf(full, reached, size, dir, expires)
	if reached == len(full) {
		if old.Expiration() == 0 {
			p.forTTLs += grows - tree.WeightOf(full, reached, size, dir, false)
		}
		grows -= own(full, old)
	}
	if expires {
		p.addLock(full, grows, false)
	}
	p.add(full, dir, grows)
}

// Delete adds the removal of a file. The caller names each one once.
func (p *Plan) Delete(key string) {
	full := store.KeysPrefix + key
	if old, reached := p.view.Root().Lookup(full); reached == len(full) && !old.Dir() {
		p.add(full, false, -own(full, old))
	}
}

// Include adds a plan for other keys.
func (p *Plan) Include(other *Plan) {
	for dir, bytes := range other.growth {
		p.growth[dir] += bytes
	}
	p.total += other.total
	p.locks = append(p.locks, other.locks...)
}

// Growth is by how many bytes the keys would grow.
func (p *Plan) Growth() int64 { return p.total }

// own is the weight of a node without its children.
func own(full string, n *tree.Node) int64 {
	return tree.WeightOf(full, len(full), len(n.Value()), n.Dir(), n.Expiration() != 0)
}

func (p *Plan) add(full string, dir bool, bytes int64) {
	top, _, nested := strings.Cut(full[len(store.KeysPrefix)+1:], "/")
	if !nested && !dir {
		top = ""
	}
	if p.gross {
		bytes = max(bytes, 0)
	}
	p.growth[top] += bytes
	p.total += bytes
}
