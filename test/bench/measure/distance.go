package measure

import (
	"context"
	"slices"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/server/content"
)

// distantClients is how many clients repeat a request to distant members.
const distantClients = 4

// distantLoad is one kind of request to three members that are a round trip apart.
type distantLoad struct {
	name      string
	roundTrip time.Duration
	follower  bool // the clients use a follower, not the leader
	connect   func(t *turn, endpoint string) (request func() error)
}

var distantLoads = []distantLoad{
	{"put-30", 30 * time.Millisecond, false, putV2}, // this writes the key for the reads
	{"leader-30", 30 * time.Millisecond, false, quorumGetV2},
	{"follower-30", 30 * time.Millisecond, true, quorumGetV2},
	{"v3-follower-30", 30 * time.Millisecond, true, getV3},
	{"leader-100", 100 * time.Millisecond, false, quorumGetV2},
	{"follower-100", 100 * time.Millisecond, true, quorumGetV2},
}

func putV2(t *turn, endpoint string) func() error {
	return newCaller(t.ctx, t.owner, endpoint, nil, false).request("PUT", "/key", smallForm)
}

func quorumGetV2(t *turn, endpoint string) func() error {
	return newCaller(t.ctx, t.owner, endpoint, nil, false).request("GET", "/key?quorum=true", "")
}

func getV3(t *turn, endpoint string) func() error {
	c := content.Connect(t, endpoint)
	return func() error {
		ctx, cancel := context.WithTimeout(t.ctx, patience)
		defer cancel()
		_, err := c.Get(ctx, "/key")
		return err
	}
}

// distance measures latencies between sites. Proxies delay the traffic between the members.
func distance(b *Bench, ctx context.Context, name string) {
	b.inTurns(ctx, name, 0, b.Form.fewRounds(), func(t *turn) figures {
		c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.At(t, t.subject.path)})
		for _, l := range distantLoads {
			t.kept = t.kept.with(l.measure(t, c).named(l.name))
		}
		return t.kept
	})
}

func (l distantLoad) measure(t *turn, c *cluster.Cluster) figures {
	for _, from := range c.Members() {
		for _, to := range c.Without(from) {
			c.Delay(from, to, l.roundTrip/2)
		}
	}
	member := c.AwaitLeader()
	if l.follower {
		member = c.Without(member)[0]
	}
	request := l.connect(t, member.Endpoint)
	took := make([][]time.Duration, distantClients)
	t.check(together(distantClients, func(client int) (err error) {
		pause(t.ctx, l.roundTrip*time.Duration(client)/distantClients) // real clients are not in step
		took[client], err = t.timeEach(0, request)
		return err
	}))
	return medianOf(slices.Concat(took...))
}

// timeEach repeats a request for twice the usual duration, and at least once. It pauses between requests.
func (t *turn) timeEach(interval time.Duration, request func() error) (took []time.Duration, err error) {
	end := time.Now().Add(2 * t.bench.Form.Duration)
	for {
		began := time.Now()
		err := request()
		took = append(took, time.Since(began))
		if err != nil || time.Now().After(end) {
			return took, err
		}
		pause(t.ctx, interval)
	}
}

func medianOf(took []time.Duration) figures {
	slices.Sort(took)
	return figures{values: map[string]float64{"p50-us": float64(took[len(took)/2].Microseconds())}}
}
