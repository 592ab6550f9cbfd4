package budget

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

type sendingConn struct {
	net.Conn
	account *Account
}

func (c sendingConn) Write(p []byte) (int, error) { return c.account.Send(c.Conn, p) }

func TestASlowReaderOfOneWriteHasNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 16
		server, client := net.Pipe()
		defer client.Close()
		b := New(Options{})
		a := b.Open(server)
		if err := (&Hold{Account: a}).Take(pieces * writePiece); err != nil {
			t.Fatal(err)
		}
		a.Await(Everything)
		go a.WriteWhole(sendingConn{server, a}, make([]byte, pieces*writePiece), func() {})
		stalledAfter := func(d time.Duration) bool {
			time.Sleep(d)
			b.mu.Lock()
			defer b.mu.Unlock()
			return len(b.closeStalled()) > 0
		}
		for i := range pieces / 2 {
			if _, err := client.Read(make([]byte, writePiece)); err != nil || stalledAfter(clientPatience/2) {
				t.Fatalf("cut after %d pieces: %v", i, err)
			}
		}
		if !stalledAfter(clientPatience) {
			t.Error("a client that has stopped reading is kept")
		}
	})
}
