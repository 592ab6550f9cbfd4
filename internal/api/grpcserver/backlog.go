package grpcserver

import (
	"math"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/security/budget"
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

// errResets has the code Unavailable, because the refusal lasts only until the client has read its backlog.
var errResets = status.Error(codes.Unavailable,
	"etcdserver: too many requests: this connection has not read the responses to its cancelled calls")

// backlog estimates what waits in the queue of gRPC's writer. gRPC reads on until 10,000 replies are
// queued, whatever their size. A lower limit for all replies would deadlock with a busy client that
// has such a limit too. So only frames that a correct client sends rarely make the reading stop.
type backlog struct {
	// costly counts the SETTINGS frames and the malformed calls since the queue was empty. Each may hold
	// many kilobytes. Every call counts until chargeStream has found it well-formed.
	costly int
	// resets has an entry for each reset stream whose first response may still be queued. The entry is the
	// newest stream at the time of the reset. The queue keeps its order, so a frame of a later stream ends
	// the entry. Until then the stream counts in the budget. Correct clients reset streams too, so at the
	// limit the reading continues, and new calls are refused. The limit bounds how many
	// streams of the budget such calls can take.
	resets []uint32
	// mostOpen is the most streams that stayed open at such a reset. It raises the limit, because a client
	// may cancel all its calls at once, and those calls then hold no more memory than before.
	mostOpen  int
	metadata  []queuedMetadata
	writing   bool
	busyUntil time.Time // zero unless the last write was a full buffer
}

// queuedMetadata is the charge for the large metadata of a call that has ended. A queued reply keeps
// that metadata, so the charge lasts until a later stream's frame is written, or the queue is empty.
type queuedMetadata struct {
	newest uint32 // the newest stream when the call ended
	hold   *budget.Hold
}

// isMalformed reports whether a call that gRPC accepts has content types that no correct client sends.
func isMalformed(contentTypes []string) bool {
	return len(contentTypes) != 1 || len(contentTypes[0]) > maxContentType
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
			c.clearBacklog()
		}
	}
}

// wrote is called after each write.
func (c *conn) wrote(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n < writeBuffer {
		c.clearBacklog()
		return
	}
	c.backlog.writing, c.backlog.busyUntil = false, time.Now().Add(writerPatience)
}

// closeAfterQueue closes a hold once the replies that are queued now have been written.
func (c *conn) closeAfterQueue(hold *budget.Hold) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.backlog.isBehind() {
		hold.Close()
		return
	}
	c.backlog.metadata = append(c.backlog.metadata, queuedMetadata{c.newest, hold})
}

// releaseBefore ends the charges for the replies that were queued before a stream began.
func (c *conn) releaseBefore(id uint32) {
	b := &c.backlog
	for len(b.resets) > 0 && b.resets[0] < id {
		b.resets = b.resets[1:]
	}
	for len(b.metadata) > 0 && b.metadata[0].newest < id {
		b.metadata[0].hold.Close()
		b.metadata = b.metadata[1:]
	}
	c.uncountStreams()
}

func (c *conn) clearBacklog() {
	c.releaseBefore(math.MaxUint32)
	c.backlog = backlog{}
}
