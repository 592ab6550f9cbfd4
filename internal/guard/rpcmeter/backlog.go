package rpcmeter

import (
	"errors"
	"time"
)

const (
	maxCostly      = 100 // see backlog.costly
	maxResets      = 250 // see backlog.resets
	maxContentType = 100 // bytes; a refusal repeats the call's content type
	// gRPC writes less than writeBuffer only when its queue is empty. After a full buffer, the queue
	// counts as empty if no write follows within writerPatience.
	writeBuffer    = 32 << 10
	writerPatience = 100 * time.Millisecond
)

var errResets = errors.New("etcdserver: too many requests: this connection has not read the responses to its cancelled calls")

// backlog estimates what waits in the queue of gRPC's writer. gRPC reads on until 10,000 replies are
// queued, whatever their size. A lower limit for all replies would deadlock with a busy client that
// has such a limit too. So only frames that a correct client sends rarely make the reading stop.
// The backlog is not charged to the budget, so it costs other clients nothing.
type backlog struct {
	// costly counts the SETTINGS frames and the malformed calls since the queue was empty. Each may
	// hold many kilobytes. A call counts as malformed until it reaches chargeStream.
	costly int
	// resets has an entry for each reset stream whose first response may still be queued. The entry is the
	// newest stream at the time of the reset. The queue keeps its order, so a frame of a later stream ends
	// the entry. Correct clients reset streams too, so at the limit the reading continues, and new calls are refused.
	resets    []uint32
	writing   bool
	busyUntil time.Time // zero unless the last write was a full buffer
}

func (b *backlog) hasRoom() bool  { return b.costly < maxCostly }
func (b *backlog) isBehind() bool { return b.writing || time.Until(b.busyUntil) > 0 }

// awaitRoom waits until the client has read its backlog, or the write has failed.
func (c *conn) awaitRoom() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for pause := firstPause; !c.backlog.hasRoom(); pause = min(2*pause, lastPause) {
		c.mu.Unlock()
		time.Sleep(pause)
		c.mu.Lock()
		if !c.backlog.isBehind() {
			c.backlog = backlog{}
		}
	}
}

// wrote is called after each write.
func (c *conn) wrote(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n < writeBuffer {
		c.backlog = backlog{}
		return
	}
	c.backlog.writing, c.backlog.busyUntil = false, time.Now().Add(writerPatience)
}
