package budget

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/wait"
)

const (
	freeStreams = 4   // of a connection are always granted
	fewStreams  = 100 // of a connection may come from the last quarter

	// A connection makes progress each time it has sent or read one of so many parts of what it
	// holds, or progressBytes. A trickle of bytes is no progress.
	progressParts = 64
	progressBytes = 1 << 20
	// A connection has stalled after clientPatience without progress if the server waits for it,
	// and after holdPatience in any case: a request for a lock may last for ever.
	clientPatience = 2 * time.Second
	holdPatience   = 30 * time.Second
	// searchEvery bounds how often a flood of refusals walks through all accounts.
	searchEvery = 100 * time.Millisecond
)

// Account is what one connection holds.
type Account struct {
	budget  *Budget
	conn    net.Conn // nil for the budget's own account
	streams atomic.Int64
	whole   atomic.Pointer[func()] // set during WriteWhole
	memory  atomic.Int64           // written under budget.mu, which guards what follows

	awaited      int64 // the part of memory that the client has yet to send or read
	awaitedSince time.Time
	moved        int64 // bytes since progressed
	progressed   time.Time
	closed       bool
}

// Open returns the account of a connection, which the budget may close at any time. Closing must not
// block, so the connection is the one below TLS. The caller closes the account with the connection.
func (b *Budget) Open(conn net.Conn) *Account {
	a := &Account{budget: b, conn: conn}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.accounts[a] = struct{}{}
	return a
}

type accountKey struct{}

// NewContext returns a context for the requests of an account.
func NewContext(ctx context.Context, a *Account) context.Context {
	return context.WithValue(ctx, accountKey{}, a)
}

// Account returns the account of a context. Contexts without one share an account that is never cut.
func (b *Budget) Account(ctx context.Context) *Account {
	if a, ok := ctx.Value(accountKey{}).(*Account); ok {
		return a
	}
	return b.own
}

// Close returns the memory of all the account's holds, which can take no more.
func (a *Account) Close() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.close()
}

func (a *Account) close() {
	b := a.budget
	if a.memory.Load() > Free {
		b.measure()
	}
	a.closed = true
	b.memory -= a.memory.Swap(0)
	if b.outsized != nil && b.outsized.Account == a {
		b.outsized = nil
	}
	delete(b.accounts, a)
}

// Cut closes the connection, and logs why.
func (a *Account) Cut(why string) {
	if a.conn != nil {
		a.budget.noteCut(why, a.conn.RemoteAddr().String())
		_ = a.conn.Close() // it may be closed already
	}
}

// CutOrAbort is Cut for a response to the client at remote. If the account has no connection,
// CutOrAbort calls abort, which makes the writes of the response fail.
func (a *Account) CutOrAbort(why, remote string, abort func()) {
	if a.conn != nil {
		a.Cut(why)
		return
	}
	a.budget.noteCut(why, remote)
	abort()
}

func (b *Budget) noteCut(why, remote string) {
	b.cut.Add(1)
	b.cutWarning.Do(func() {
		b.options.Logger.Warn("disconnected a client: "+why, zap.String("remote", remote),
			logging.MarkClients)
	})
}

// CutWhen cuts the connection once a condition holds. A goroutine polls it until stop is called.
func (a *Account) CutWhen(why string, holds func() bool) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var polling sync.WaitGroup
	polling.Go(func() {
		for !holds() {
			if !wait.Sleep(ctx, searchEvery) {
				return
			}
		}
		a.Cut(why)
	})
	return func() {
		cancel()
		polling.Wait()
	}
}

// OpenStream counts a request that is under way, until CloseStream.
func (a *Account) OpenStream() error {
	b := a.budget
	own, all, limit := a.streams.Add(1), b.streams.Add(1), b.options.Streams
	if all <= common(limit) || own <= fewStreams && all <= limit || own <= freeStreams {
		return nil
	}
	a.CloseStream()
	return b.refuse(ErrStreams)
}

// CloseStream undoes OpenStream.
func (a *Account) CloseStream() {
	a.streams.Add(-1)
	a.budget.streams.Add(-1)
}

// CutStreams cuts all connections that have streams open. It is for a server that stops.
func (b *Budget) CutStreams() {
	b.mu.Lock()
	busy := b.closeAccounts(func(a *Account) bool { return a.streams.Load() > 0 })
	b.mu.Unlock()
	for _, a := range busy {
		a.Cut("it holds up the shutdown")
	}
}

func (b *Budget) closeAccounts(match func(*Account) bool) (closed []*Account) {
	for a := range b.accounts {
		if match(a) {
			a.close()
			closed = append(closed, a)
		}
	}
	return closed
}

// Moved notes that the client has sent or read n bytes.
func (a *Account) Moved(n int) {
	if a.memory.Load() <= Free {
		return
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if a.moved += int64(n); a.moved >= min(a.memory.Load()/progressParts, progressBytes) {
		a.moved, a.progressed = 0, time.Now()
	}
}

// Everything is the amount to Await for a request of unknown size.
const Everything = 1 << 30

// Await notes that the server waits for the client to send or read n more of the bytes that it
// holds. A negative n ends such a wait.
func (a *Account) Await(n int64) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if a.awaited <= Free && a.awaited+n > Free {
		a.awaitedSince = time.Now()
	}
	a.awaited += n
}

// closeStalled closes the accounts that have stalled. The caller cuts them once it has unlocked.
func (b *Budget) closeStalled() []*Account {
	now := time.Now()
	if now.Sub(b.searched) < searchEvery {
		return nil
	}
	b.searched = now
	return b.closeAccounts(func(a *Account) bool {
		idle := now.Sub(a.progressed)
		late := a.awaited > Free && min(idle, now.Sub(a.awaitedSince)) > clientPatience
		return a.memory.Load() > Free && (late || idle > holdPatience)
	})
}
