//go:build long

package frames

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const (
	// A flood has so many rounds, which is more than gRPC's queue has room for.
	rounds = 12_000
	// maxGrowth is what a flood may add outside the budget for each process of a small rig, garbage included.
	maxGrowth = 16 << 20
)

// long is a value that fits into HTTP/2's table of headers, so that each repetition takes one byte.
// A refusal quotes it at twice the length.
var long = strings.Repeat(`"`, 3500)

// flood composes the frames of a client that does not read. Writes go to memory and cannot fail.
type flood struct {
	pending, block bytes.Buffer
	framer         *http2.Framer
	encoder        *hpack.Encoder
	next           uint32 // the ID of the next stream
}

// call adds a read of the big key. Further headers replace those of the same name.
func (f *flood) call(more ...string) (id uint32) {
	id, f.next = f.next, f.next+2
	read := rpcRequests[0]
	fields := append(read.headers(), libraryAgent...)
	usual := len(fields)
	for pair := range slices.Chunk(more, 2) {
		if i := slices.Index(fields[:usual], pair[0]); i >= 0 {
			fields[i+1] = pair[1]
		} else {
			fields = append(fields, pair...)
		}
	}
	for pair := range slices.Chunk(fields, 2) {
		_ = f.encoder.WriteField(hpack.HeaderField{Name: pair[0], Value: pair[1]})
	}
	_ = f.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: f.block.Next(maxFrame), EndHeaders: true})
	_ = f.framer.WriteData(id, true, read.body)
	return id
}

func (f *flood) reset(id uint32) { _ = f.framer.WriteRSTStream(id, http2.ErrCodeCancel) }

// Each kind of round leaves something in the queue of the server's writer.
var kinds = []struct {
	name  string
	round func(*flood)
}{
	{"invalid content type", func(f *flood) { f.call("content-type", long) }},
	{"invalid content type and reset", func(f *flood) { f.reset(f.call("content-type", long)) }},
	{"wrong method", func(f *flood) { f.call(":method", strings.Repeat("X", len(long))) }},
	{"invalid binary header", func(f *flood) { f.call("x-bin", long) }},
	{"invalid timeout", func(f *flood) { f.call("grpc-timeout", long) }},
	{"expired with a long content type", func(f *flood) {
		f.call("grpc-timeout", "0n", "content-type", "application/grpc+"+long)
	}},
	{"unknown method and reset", func(f *flood) { f.reset(f.call(":path", "/etcdserverpb.KV/"+long)) }},
	{"valid and reset", func(f *flood) {
		f.reset(f.call(":path", pb.Maintenance_Status_FullMethodName, "x-bin", strings.Repeat("A", 3400)))
	}},
	{"large metadata", func(f *flood) {
		metadata := slices.Repeat([]string{"x-bin", strings.Repeat("A", 3400)}, 15)
		f.call(append(metadata, ":path", pb.Maintenance_Status_FullMethodName)...)
	}},
	{"settings", func(f *flood) {
		_ = f.framer.WriteSettings(slices.Repeat([]http2.Setting{{ID: 0xf000}}, 400)...)
	}},
	{"pings", func(f *flood) { _ = f.framer.WritePing(false, [8]byte{}) }},
	{"window updates", func(f *flood) { _ = f.framer.WriteWindowUpdate(0, 1) }},
	{"resets", func(f *flood) { f.reset(1) }},
}

// newSmallRig has processes with 1,000 streams in their budget, which collect their garbage early.
func newSmallRig(t *testing.T, w way) *rig {
	o := server.Options{Args: []string{"--memory-limit=100"}, Env: []string{"GOGC=25"}}
	if w.proxy { // net/http keeps a goroutine for each unread refusal, and only this flag bounds them
		o.Args = append(o.Args, "--max-concurrent-streams=100")
	}
	return newRigWith(t, w, o)
}

// clog returns a connection on which the server will wait to write, because its responses fill the sockets.
func (g *rig) clog() (net.Conn, *flood) {
	conn, socket := g.dial()
	must.Succeed(g.t, socket.SetReadBuffer(64<<10))
	f := &flood{next: 1}
	f.framer, f.encoder = http2.NewFramer(&f.pending, nil), hpack.NewEncoder(&f.block)
	f.pending.WriteString(http2.ClientPreface)
	_ = f.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
	_ = f.framer.WriteSettingsAck()
	_ = f.framer.WriteWindowUpdate(0, 1<<30)
	for range 60 {
		f.call()
	}
	_, err := f.pending.WriteTo(conn)
	must.Succeed(g.t, err)
	return conn, f
}

// settledMemory returns the memory of the processes once it has stopped growing.
func (g *rig) settledMemory() (sum int64) {
	for last := int64(0); ; last = sum {
		sum = 0
		for _, s := range g.processes {
			sum += s.Memory("RssAnon")
		}
		if sum < last+1<<20 {
			return sum
		}
		timing.Hold(time.Second)
	}
}

// unchargedMemory returns the settled memory that the budget does not explain. Garbage and the
// allocator's rounding add up to half to the charged bytes.
func (g *rig) unchargedMemory() int64 {
	settled := g.settledMemory()
	return settled - g.budgetUsed("memory")*3/2
}

// holdsLittle sends a flood, and checks the law on memory. The client reads so many bytes in 10 ms.
// The server may stop reading, or close the connection. A busy machine can only hide a fault.
func (g *rig) holdsLittle(reads int64, round func(*flood)) {
	conn, f := g.clog()
	defer conn.Close()
	before := g.unchargedMemory()
	for range rounds {
		round(f)
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	defer server.Repeat(g.t, 10*time.Millisecond, func(int) { _, _ = io.CopyN(io.Discard, conn, reads) })()
	defer conn.SetDeadline(time.Now())
	sending.Go(func() { _, _ = f.pending.WriteTo(conn) })
	growth := g.unchargedMemory() - before
	g.t.Logf("the flood has taken %d MiB outside the budget", growth>>20)
	if most := maxGrowth * int64(len(g.processes)); growth > most {
		g.t.Errorf("that is more than %d MiB", most>>20)
	}
	g.mustServe("good", "1")
}

// randomRounds changes between two kinds of rounds, in runs of any length.
func randomRounds(t *testing.T, random *rand.Rand) func(*flood) {
	kind, other, run := oneOf(random, kinds...), oneOf(random, kinds...), oneOf(random, 1, 30, 1000)
	t.Logf("%s, and %s, in runs of about %d", kind.name, other.name, run)
	return func(f *flood) {
		if random.IntN(run) == 0 {
			kind, other = other, kind
		}
		kind.round(f)
	}
}

func TestUnreadConnectionHoldsLittle(t *testing.T) {
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			newSmallRig(t, ways[0]).holdsLittle(0, kind.round)
		})
	}
	t.Run("slow reader", func(t *testing.T) {
		t.Parallel()
		newSmallRig(t, ways[0]).holdsLittle(32<<10, kinds[0].round)
	})
}

// A client pauses in the middle of a burst. When it reads again, each of its calls gets an answer.
func TestPausedClientGetsAllAnswers(t *testing.T) {
	g := newSmallRig(t, ways[0])
	conn, f := g.clog()
	g.settledMemory()
	for range 1000 {
		f.call("content-type", long)
		f.call(":path", pb.Maintenance_Status_FullMethodName)
	}
	_, err := f.pending.WriteTo(conn)
	must.Succeed(t, err)
	timing.Hold(time.Second)
	framer := http2.NewFramer(nil, conn)
	for unanswered := f.next / 2; unanswered > 0; {
		frame, err := framer.ReadFrame()
		must.Succeed(t, err)
		if headers, ok := frame.(*http2.HeadersFrame); ok && headers.StreamEnded() {
			unanswered--
		}
	}
	g.awaitEmptyBudget()
}

// Many calls that are cancelled while the server waits to write keep new calls out only until the client reads.
func TestCancelledCallsAreReleasedWhenTheClientReads(t *testing.T) {
	g := newSmallRig(t, ways[0])
	conn, f := g.clog()
	g.settledMemory()
	for range 500 {
		f.reset(f.call())
	}
	framer := http2.NewFramer(nil, conn)
	firstReply := func() http2.FrameType {
		id := f.call()
		must.Return(t)(f.pending.WriteTo(conn))
		for {
			frame, err := framer.ReadFrame()
			must.Succeed(t, err)
			h := frame.Header()
			if h.StreamID == id && (h.Type == http2.FrameData || h.Flags.Has(http2.FlagHeadersEndStream)) {
				return h.Type
			}
		}
	}
	firstReply() // may be a refusal
	if firstReply() != http2.FrameData {
		t.Error("a call is refused although the client has read its backlog")
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	defer conn.Close()
	reading.Go(func() { _, _ = io.Copy(io.Discard, conn) })
	g.awaitEmptyBudget()
}
