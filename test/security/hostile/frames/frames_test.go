//go:build long

package frames

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// Each way gets so many waves of so many simultaneous connections.
const waves, connections = 4, 64

func TestRandomFrames(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_FRAMES_TIME"), "0"))
	must.Succeed(t, err)
	end := time.Now().Add(duration)
	for seed := seeds.Of(t); ; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			var all sync.WaitGroup // t.Parallel would run only two at a time, and a stop mostly waits
			defer all.Wait()
			for i, w := range ways {
				random := rand.New(rand.NewPCG(seed, uint64(i)))
				all.Go(func() {
					t.Run(w.name, func(t *testing.T) { newRig(t, w).withstand(random) })
					t.Run(w.name+" unread", func(t *testing.T) { newSmallRig(t, w).holdsLittle(0, randomRounds(t, random)) })
				})
			}
		})
		if t.Failed() || time.Now().After(end) {
			return
		}
	}
}

// withstand checks the laws. The last wave's connections are still open at the stop.
func (g *rig) withstand(random *rand.Rand) {
	defer g.stopCleanly()
	for range waves - 1 {
		sockets := g.wave(random)
		g.mustServe("good", "1")
		for _, socket := range sockets {
			_ = socket.SetLinger(oneOf(random, 0, -1)) // a reset, or an orderly end
			socket.Close()
		}
		g.awaitEmptyBudget()
	}
	g.wave(random)
	written, err := g.rpc.Get(server.Context(g.t), "k")
	must.Succeed(g.t, err)
	if written.Count == 0 {
		g.t.Error("no script has got as far as a put")
	}
}

// wave plays one script on each of its connections, and leaves them open.
func (g *rig) wave(random *rand.Rand) (sockets []*net.TCPConn) {
	var playing sync.WaitGroup
	defer playing.Wait()
	for range connections {
		conn, socket := g.dial()
		sockets = append(sockets, socket)
		bursts := compose(random)
		playing.Go(func() { play(conn, bursts) })
	}
	return sockets
}

// play reads for a moment after each burst, so that later frames meet the streams in later states.
// The server may close the connection at any time.
func play(conn net.Conn, bursts [][]byte) {
	for _, burst := range bursts {
		_ = conn.SetDeadline(time.Now().Add(server.Patience))
		if _, err := conn.Write(burst); err != nil {
			return
		}
		_ = conn.SetReadDeadline(time.Now().Add(3 * time.Millisecond))
		_, _ = io.Copy(io.Discard, conn)
	}
}

// gRPC 1.83 panicked if a client ended its request again while the response waited for the window.
func TestRepeatedEndOfARequest(t *testing.T) {
	for _, w := range ways[:2] {
		t.Run(w.name, func(t *testing.T) {
			g := newRig(t, w)
			conn, socket := g.dial()
			must.Succeed(t, conn.SetDeadline(time.Now().Add(server.Patience)))
			_, err := io.WriteString(conn, http2.ClientPreface)
			must.Succeed(t, err)
			framer := http2.NewFramer(conn, conn)
			must.Succeed(t, framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
			read := rpcRequests[0]
			block := encodeHeaders(append(read.headers(), libraryAgent...))
			must.Succeed(t, framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block, EndHeaders: true}))
			must.Succeed(t, framer.WriteData(1, true, read.body))
			awaitFrame(t, framer, http2.FrameHeaders)
			g.mustServe("good", "1") // the handler returns meanwhile
			must.Succeed(t, framer.WriteData(1, true, nil))
			g.mustServe("good", "2")
			socket.Close()
			g.stopCleanly()
		})
	}
}

func awaitFrame(t *testing.T, framer *http2.Framer, kind http2.FrameType) {
	for {
		frame, err := framer.ReadFrame()
		must.Succeed(t, err)
		if frame.Header().Type == kind {
			return
		}
	}
}
