// Package kill ends a server with SIGKILL while clients write, again and again, and looks at what they are left with:
//
//   - no acknowledged write is lost: each key holds what was last acknowledged or something attempted since;
//   - X-Etcd-Index never goes back, neither for one reader nor behind an acknowledgement;
//   - the event history tells the same story before and after, and agrees with every acknowledgement.
//
// The moments are random; the seed is printed, PANDO_TEST_SEED repeats it as far as the scheduler lets it. PANDO_KILLS or -kills
// sets how often, for a long run.
//
// With strace, the tests also check that the server syncs before each response and around each rename.
package kill

import (
	"flag"
	"os"
	"strconv"
	"testing"
	"time"

	"pando/test/harness/keys"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

var kills = flag.Int("kills", envInt("PANDO_KILLS", 8), "how often the server is killed")

const (
	writers = 16
	// most and least are how many writes are acknowledged between a start and a kill.
	least, most = 50, 3000
	// lastMoments bounds the time between that acknowledgement and the kill.
	lastMoments = 5 * time.Millisecond
	// patience bounds every wait that should be short.
	patience = 60 * time.Second
)

func envInt(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

func TestKill(t *testing.T) {
	t.Logf("%d kills", *kills)
	random := seeds.Rand(t)
	options := server.Options{
		Client: server.FreeAddr(t), Peer: server.FreeAddr(t), Dir: t.TempDir() + "/data",
		// Snapshots are taken all the time, so that kills hit them too.
		Args: []string{"--snapshot-count", "700"},
	}
	s := server.Start(t, options)
	r := newRig(t, s.Endpoint)
	defer r.end()
	for n := 1; n <= *kills && !t.Failed(); n++ {
		r.awaitWrites(least + random.IntN(most-least))
		timing.Hold(time.Duration(random.Int64N(int64(lastMoments))))
		r.gate.close()
		s.Kill()
		r.gate.empty()
		r.client.Close()
		if random.IntN(4) == 0 { // once more while it starts
			young := server.Launch(t, options)
			young.AwaitStageOfStart(t, random)
			timing.Hold(time.Duration(random.Int64N(int64(10 * time.Millisecond))))
			young.Kill()
		}
		s = server.Start(t, options)
		r.check()
		r.gate.open()
	}
	r.awaitWrites(least)
	r.stopWriters()
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	r.client.Close()
	server.Start(t, options)
	r.check()
	t.Logf("%d writes were acknowledged, the last index is %d", r.acked.Load(), r.highest.Load())
}

// client makes a client with a connection for everybody.
func client(endpoint string) *keys.Client { return keys.New(endpoint, 2*writers) }
