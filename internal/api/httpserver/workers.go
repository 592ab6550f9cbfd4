package httpserver

import (
	"runtime"
	"sync"
)

// heldPerWorker is how many held responses may wait for each worker before another one starts.
// Starting a worker costs more than writing a response.
const heldPerWorker = 32

// turnSize is how many bytes of messages a worker writes to one connection in one turn. Each message
// counts as messageCost bytes more, for its framing.
const (
	turnSize    = flushSize
	messageCost = 128
)

// workers write to parked connections that were woken. There are at most GOMAXPROCS of them, and
// none while there is nothing to do: ten thousand watchers of one key do not need ten thousand
// goroutines when it changes.
type workers struct {
	server  *Server
	backlog int // how many connections may wait for each worker before another one starts

	mu          sync.Mutex
	first, last *conn // the queue, linked by conn.nextWoken; those are busy, so each is in it once
	queued      int
	running     int // workers that are not blocked
}

// worker is one of their goroutines.
type worker struct {
	pool *workers
	// blocked is set once the worker may have to wait. It does not count as running any
	// more, and ends when it has served its connection.
	blocked bool

	spent   int  // the bytes of messages in this turn
	yielded bool // the turn has ended, and the connection has more to write
}

// endsTurn reports whether a message has to wait for the connection's next turn. A bulk worker gives
// that turn, so short messages never queue behind long messages or a backlog. A goroutine for each such
// connection would need buffers for all of them at once.
func (w *worker) endsTurn(size int) bool {
	anySize := w.spent == 0 && w.pool == &w.pool.server.bulkWorkers
	w.spent += size + messageCost
	w.yielded = w.spent > turnSize && !anySize
	return w.yielded
}

// enqueue gives a connection to the workers. The caller has made it busy. Held responses have
// workers of their own, so that a write is not answered behind ten thousand watchers.
func (c *conn) enqueue() {
	if c.isHeld() {
		c.server.heldWorkers.add(c)
	} else {
		c.server.parkedWorkers.add(c)
	}
}

// add puts a busy connection at the end of the queue.
func (p *workers) add(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last == nil {
		p.first = c
	} else {
		p.last.nextWoken = c
	}
	p.last = c
	p.queued++
	p.startWorker()
}

// startWorker starts a worker if there is enough to do and a processor for it. The caller holds
// the mutex.
func (p *workers) startWorker() {
	if p.queued > p.running*p.backlog && p.running < runtime.GOMAXPROCS(0) {
		p.running++
		p.server.wg.Go(p.run)
	}
}

// run is a worker's goroutine.
func (p *workers) run() {
	w := &worker{pool: p}
	for !w.blocked {
		c := p.next()
		if c == nil {
			return
		}
		w.spent, w.yielded = 0, false
		c.resume(w)
	}
}

// next returns the connection that has waited longest. If there is none, the worker ends.
func (p *workers) next() *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.first
	if c == nil {
		p.running--
		return nil
	}
	p.first, c.nextWoken = c.nextWoken, nil
	if p.queued--; p.queued == 0 {
		p.last = nil
	}
	return c
}

// write writes to a client without waiting, as far as possible. If the client does not read, the
// worker leaves the pool and waits.
func (w *worker) write(c *conn, b []byte) error {
	if c.isHeld() { // b is not the last piece, and the handler may pause before the next
		w.leavePool()
	}
	if !w.blocked {
		n, sent, err := c.tryWrite(b)
		if err != nil || sent {
			return err
		}
		b = b[n:]
		w.leavePool()
	}
	_, err := c.sock.Write(b)
	return err
}

// leavePool makes room for another worker, unless that has been done.
func (w *worker) leavePool() {
	if w.blocked {
		return
	}
	w.blocked = true
	w.pool.mu.Lock()
	defer w.pool.mu.Unlock()
	w.pool.running--
	w.pool.startWorker()
}
