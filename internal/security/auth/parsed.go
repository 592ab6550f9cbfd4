package auth

import (
	"sync"

	"pando/tree"
)

// parsedFiles caches what the files of one directory say. The tree decides which files there are,
// so a change of one costs nothing for the others.
type parsedFiles[T any] struct {
	byName sync.Map   // of *parsedFile[T]
	mu     sync.Mutex // held to change byName
	count  int        // of its names
}

type parsedFile[T any] struct {
	node   *tree.Node
	record *T // nil if the file cannot be read
}

// get returns the record in a file of dir, or nil if there is none. parse is called if the file has
// changed; was is the record that it replaces, or nil.
func (p *parsedFiles[T]) get(dir *tree.Node, name string, parse func(n *tree.Node, was *T) *T) *T {
	n := child(dir, name)
	if n == nil || n.Dir() {
		return nil
	}
	if known := p.load(name); known.node == n {
		return known.record
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.load(name)
	if known.node == n {
		return known.record
	}
	if known.node == nil {
		p.prune(dir)
		p.count++
	}
	record := parse(n, known.record)
	p.byName.Store(n.Name(), &parsedFile[T]{n, record})
	return record
}

func (p *parsedFiles[T]) load(name string) parsedFile[T] {
	if known, ok := p.byName.Load(name); ok {
		return *known.(*parsedFile[T])
	}
	return parsedFile[T]{}
}

// prune forgets the deleted files once they are half of all.
func (p *parsedFiles[T]) prune(dir *tree.Node) {
	if p.count < 2*dir.Len() {
		return
	}
	for name := range p.byName.Range {
		if dir.Child(name.(string)) == nil {
			p.byName.Delete(name)
			p.count--
		}
	}
}

// child is Node.Child for a directory that may be nil.
func child(dir *tree.Node, name string) *tree.Node {
	if dir == nil {
		return nil
	}
	return dir.Child(name)
}
