package measure

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/bench/record"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// giveUp is how long the measured client waits for a response. It is Patroni's default retry_timeout.
const giveUp = 10 * time.Second

// leaderForm renews a key as Patroni's leader does.
const leaderForm = "value=node1&ttl=30"

// neighbourLoads each start some bad neighbours, and return the request of a well-behaved client.
var neighbourLoads = []struct {
	name  string
	start func(*neighbourhood) (request func() error)
}{
	{"password-put", (*neighbourhood).oldPasswordV2},
	{"password-login", (*neighbourhood).oldPasswordV3},
	{"streams-event", (*neighbourhood).busyStreams},
	{"listings-put", (*neighbourhood).slowListings},
}

// neighbourhood is one server with its bad neighbours.
type neighbourhood struct {
	*turn
	endpoint string
	life     context.Context // of the neighbours
	running  sync.WaitGroup
}

// neighbours measures one client's latency beside each kind of bad neighbour, on a new server.
func neighbours(b *Bench, ctx context.Context, name string) {
	for _, l := range neighbourLoads {
		b.inTurns(ctx, name, 0, b.Form.fewRounds(), func(t *turn) figures {
			s := t.start()
			defer s.Kill() // a clean stop would first serve the neighbours' queued requests
			life, end := context.WithCancel(ctx)
			n := &neighbourhood{turn: t, endpoint: s.Endpoint, life: life}
			defer n.running.Wait()
			defer end()
			return n.measure(l.start(n)).named(l.name)
		})
	}
}

// measure fails the turn if a request to the current Pando fails. For the other programs, the time until
// the failure counts as the latency, which is in their favour.
func (n *neighbourhood) measure(request func() error) figures {
	pause(n.ctx, n.bench.Form.Duration) // the neighbours build up their load
	took, err := n.timeEach(50*time.Millisecond, request)
	if n.subject.Name == record.Pando {
		n.check(err)
	}
	return medianOf(took)
}

// repeat starts clients that repeat a request, whatever its result.
func (n *neighbourhood) repeat(clients int, interval time.Duration, request func() error) {
	for range clients {
		n.running.Go(func() {
			for n.life.Err() == nil {
				_ = request() // a bad neighbour may be refused
				pause(n.life, interval)
			}
		})
	}
}

// connect returns a client. With a login such as "name:password@", each request has a new connection.
func (n *neighbourhood) connect(login string) *caller {
	c := newCaller(n.life, n.owner, strings.Replace(n.endpoint, "://", "://"+login, 1), nil, login != "")
	c.client.Timeout = giveUp
	return c
}

func (n *neighbourhood) oldPasswordV2() func() error {
	admin := n.connect("")
	admin.keys = n.endpoint + "/v2/auth"
	addRoot := admin.request("PUT", "/users/root", `{"user":"root","password":"new"}`)
	server.Await(n, "the user root", servePatience, addRoot) // a new etcd refuses at first
	n.check(admin.request("PUT", "/enable", "")())
	renew := n.connect("root:new@").request("PUT", "/leader", leaderForm)
	n.check(renew())
	n.repeat(n.bench.Form.Neighbours, time.Second, n.connect("root:old@").request("PUT", "/other", smallForm))
	return renew
}

func (n *neighbourhood) oldPasswordV3() func() error {
	admin := content.Connect(n, n.endpoint)
	done := func(_ any, err error) { n.check(err) }
	done(admin.UserAdd(n.life, "root", "new"))
	done(admin.UserGrantRole(n.life, "root", "root"))
	done(admin.AuthEnable(n.life))
	loginWith := func(password string) func() error {
		client := pb.NewAuthClient(content.Dial(n, n.endpoint, nil))
		return func() error {
			ctx, cancel := context.WithTimeout(n.life, giveUp)
			defer cancel()
			_, err := client.Authenticate(ctx, &pb.AuthenticateRequest{Name: "root", Password: password})
			return err
		}
	}
	login := loginWith("new")
	n.check(login())
	n.repeat(n.bench.Form.Neighbours, time.Second, loginWith("old"))
	return login
}

// busyStreams writes values faster than the streams can send them. The request opens a watch on another
// key, writes that key, and waits for the event.
func (n *neighbourhood) busyStreams() func() error {
	others, c := n.connect(""), n.connect("")
	others.client.Timeout = 0
	n.repeat(n.bench.Form.Neighbours, 0, others.request("GET", "/app?wait=true&recursive=true&stream=true", ""))
	n.repeat(2, 0, others.request("PUT", "/app/key", formOf(100_000)))
	return func() error {
		watch, err := c.open("GET", "/leader?wait=true", "")
		if err != nil {
			return err
		}
		defer watch.Body.Close()
		if _, err := c.call("PUT", "/leader", leaderForm); err != nil {
			return err
		}
		event, err := io.ReadAll(watch.Body)
		if err == nil && !strings.Contains(string(event), "/leader") {
			return fmt.Errorf("the watch has ended with %q", event)
		}
		return err
	}
}

// slowListings has each neighbour read a listing of about 7 MB at 20 KB/s.
func (n *neighbourhood) slowListings() func() error {
	others := n.connect("")
	others.client.Timeout = patience
	n.check(others.fill(100, largeForm))
	n.repeat(n.bench.Form.Neighbours, 0, func() error {
		listing, err := others.open("GET", "/dir?recursive=true", "")
		if err != nil {
			return err
		}
		defer listing.Body.Close()
		for err == nil {
			pause(n.life, 100*time.Millisecond)
			_, err = io.CopyN(io.Discard, listing.Body, 2000)
		}
		return err
	})
	return n.connect("").request("PUT", "/leader", leaderForm)
}
