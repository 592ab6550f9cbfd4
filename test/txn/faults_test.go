//go:build long

package txn

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"pando/backup"
	"pando/client"
	"pando/internal/host/wait"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// work is one step of a client at a member. It reports whether it got an answer.
type work func(ctx context.Context, c *client.Client, random *rand.Rand) (answered bool)

// underFaults has each work repeated by a goroutine, while members are killed and cut off. Each of
// them has to be answered after each fault.
func underFaults(t *testing.T, members *cluster.Cluster, all ...work) {
	random, answers := seeds.Rand(t), make([]atomic.Int64, len(all))
	var clients []*client.Client
	for _, m := range members.Members() {
		clients = append(clients, connect(t, m.Endpoint).Client)
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i, step := range all {
		own := rand.New(rand.NewPCG(random.Uint64(), 0))
		running.Go(func() {
			for wait.Sleep(ctx, 5*time.Millisecond) {
				attempt, cancel := context.WithTimeout(ctx, 3*cluster.Election)
				if step(attempt, clients[own.IntN(len(clients))], own) {
					answers[i].Add(1)
				}
				cancel()
			}
		})
	}
	awaitAnswers := func() {
		for i := range answers {
			goal := answers[i].Load() + 10
			server.Until(t, "answers", func() bool { return answers[i].Load() >= goal })
		}
	}
	for _, fault := range random.Perm(6) {
		awaitAnswers()
		leader := members.AwaitLeader()
		victims := [][]*cluster.Member{{leader}, members.Without(leader)[:1], members.Members()}[fault/2]
		for _, m := range victims {
			if fault%2 == 0 {
				m.Kill()
			} else {
				members.Isolate(m)
			}
		}
		timing.Hold(2 * cluster.Election)
		members.Heal()
		for _, m := range victims {
			if fault%2 == 0 {
				m.Launch()
			}
		}
		members.AwaitReady(victims...)
	}
	awaitAnswers()
}

const accounts, balance = 5, 100

// bank is keys whose sum never changes.
type bank struct {
	t      *testing.T
	opened uint64 // the first index at which they are all there
	file   string // for backups
}

func account(i int) string { return fmt.Sprint("/bank/", i) }

func (b *bank) audit(where string, files map[string]string) {
	sum := 0
	for _, value := range files {
		n, _ := strconv.Atoi(value)
		sum += n
	}
	if sum != accounts*balance || len(files) != accounts {
		b.t.Errorf("%s: the sum of %v is %d", where, files, sum)
	}
}

// transfer often fails at its second write, after the first has been made.
func (b *bank) transfer(ctx context.Context, c *client.Client, random *rand.Rand) bool {
	var ops []client.Op
	for _, i := range random.Perm(accounts) {
		ops = append(ops, get(account(i)))
	}
	found, err := c.Txn(ctx, ops...)
	if err != nil {
		return false
	}
	files, amount := map[string]string{}, 1+random.IntN(20)
	for i, r := range found {
		n, _ := strconv.Atoi(r.Node.Value)
		files[r.Node.Key], amount = r.Node.Value, -amount
		ops[i] = client.Op{Method: "PUT", Key: r.Node.Key, Value: fmt.Sprint(n + amount), PrevIndex: r.Node.ModifiedIndex}
	}
	b.audit("a transaction", files)
	_, err = c.Txn(ctx, ops[:2]...)
	return err == nil
}

func (b *bank) read(ctx context.Context, c *client.Client, _ *rand.Rand) bool {
	r, err := c.Get(ctx, "/bank", client.GetOptions{})
	if err == nil {
		b.audit("a read", filesIn(r.Node))
	}
	return err == nil
}

func (b *bank) readPast(ctx context.Context, c *client.Client, random *rand.Rand) bool {
	r, err := c.Get(ctx, "/bank", client.GetOptions{})
	if err == nil {
		r, _, err = c.GetAt(ctx, "/bank", client.AtIndex(b.opened+random.Uint64N(r.Index-b.opened+1)), client.GetOptions{})
	}
	if err == nil {
		b.audit("the past", filesIn(r.Node))
	}
	return err == nil
}

func (b *bank) backUp(ctx context.Context, c *client.Client, _ *rand.Rand) bool {
	request, _ := http.NewRequestWithContext(ctx, "GET", c.Endpoints()[0]+"/v2/snapshot", nil)
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != 200 || os.WriteFile(b.file, data, 0o600) != nil {
		return false
	}
	keys, _, err := backup.ReadKeys(b.file, false, func(key string) bool { return strings.HasPrefix(key, "/bank/") })
	files := map[string]string{}
	for _, k := range keys {
		files[k.Name] = k.Value
	}
	b.audit(fmt.Sprint("a backup, ", err), files)
	return true
}

func TestTransfersKeepTheirSum(t *testing.T) {
	t.Parallel()
	members := cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--snapshot-count=200"}})
	c := connect(t, members.Members()[0].Endpoint)
	var ops []client.Op
	for i := range accounts {
		ops = append(ops, put(account(i), fmt.Sprint(balance)))
	}
	b := &bank{t, c.do(ops...)[0].Index, filepath.Join(t.TempDir(), "backup")}
	members.SameTree()
	underFaults(t, members, b.transfer, b.transfer, b.transfer, b.read, b.readPast, b.backUp)
	members.SameTree()
	server.Until(t, "one tag on all members", func() bool {
		tags := map[string]bool{}
		for _, m := range members.Members() {
			tags[server.Do(t, m.Endpoint, "GET", "/v2/keys/bank?tag=true").Header.Get("ETag")] = true
		}
		return len(tags) == 1 && !tags[""]
	})
}

// registers are the keys /r/0 to /r/2.
type registers [3]string

// access reads some registers, and writes a value to them unless that is "".
type access struct {
	which []int
	value string
	found []string // before it; nil without an answer
}

var model = porcupine.Model{
	Init: func() any { return registers{} },
	Step: func(state, input, _ any) (bool, any) {
		r, a := state.(registers), input.(access)
		for i, k := range a.which {
			if a.found != nil && a.found[i] != r[k] {
				return false, nil
			}
			r[k] = cmp.Or(a.value, r[k])
		}
		return true, r
	},
}

// send makes a plain request for one register, and a transaction for more. Such a transaction also
// appends its value to the queue /once.
func (a *access) send(ctx context.Context, c *client.Client) {
	var ops []client.Op
	for _, k := range a.which {
		op := get(fmt.Sprint("/r/", k))
		if a.value != "" {
			op = put(op.Key, a.value)
		}
		ops = append(ops, op)
	}
	note := func(r *client.Response, err error) {
		if err == nil {
			a.found = append(a.found, cmp.Or(r.PrevNode, r.Node).Value)
		}
	}
	switch {
	case len(ops) == 1 && a.value == "":
		note(c.Get(ctx, ops[0].Key, client.GetOptions{Quorum: true}))
	case len(ops) == 1:
		note(c.Set(ctx, ops[0].Key, a.value, client.SetOptions{}))
	case a.value != "":
		ops = append(ops, client.Op{Method: "POST", Key: "/once", Value: a.value})
		fallthrough
	default:
		results, err := c.Txn(ctx, ops...)
		for i := range min(len(results), len(a.which)) {
			note(&results[i].Response, err)
		}
	}
}

func TestLinearizableAndOnce(t *testing.T) {
	t.Parallel()
	members := cluster.Start(t, cluster.Options{Size: 3})
	c := connect(t, members.Members()[0].Endpoint)
	c.do(put("/r/0", ""), put("/r/1", ""), put("/r/2", ""))
	var clock atomic.Int64
	var mu sync.Mutex
	var history []porcupine.Operation
	seen := map[string]bool{}
	step := func(ctx context.Context, c *client.Client, random *rand.Rand) bool {
		a, call := access{which: random.Perm(3)[:1+random.IntN(3)]}, clock.Add(1)
		if random.IntN(3) > 0 {
			a.value = fmt.Sprint(call)
		}
		a.send(ctx, c)
		op := porcupine.Operation{Input: a, Call: call, Return: math.MaxInt64}
		mu.Lock()
		defer mu.Unlock()
		for _, value := range a.found {
			seen[value], op.Return = value != "", clock.Add(1)
		}
		history = append(history, op)
		return a.found != nil
	}
	underFaults(t, members, step, step, step, step, step)

	times := map[string]int{}
	for _, value := range c.files("/once") {
		times[value]++
	}
	history = slices.DeleteFunc(history, func(op porcupine.Operation) bool {
		a := op.Input.(access)
		happened := a.found != nil || seen[a.value] // the others explain no answer
		if n := times[a.value]; n > 1 || n == 0 && happened && a.value != "" && len(a.which) > 1 {
			t.Errorf("%+v has happened %d times", a, n)
		}
		return !happened
	})
	t.Logf("%d requests, %d transactions with writes", len(history), len(times))
	if verdict := porcupine.CheckOperationsTimeout(model, history, server.Patience); verdict != porcupine.Ok {
		t.Error("the history is", verdict)
	}
}

// TestEqualTTLsEndTogether has more keys than one step of the expiry usually takes.
func TestEqualTTLsEndTogether(t *testing.T) {
	t.Parallel()
	_, c := start(t, "--max-txn-ops=5000")
	var create, renew []client.Op
	for i := range 5000 {
		key := fmt.Sprintf("/d%d/k%d", i%7, i)
		create = append(create, client.Op{Method: "PUT", Key: key, TTL: time.Hour})
		renew = append(renew, client.Op{Method: "PUT", Key: key, TTL: time.Second, Refresh: true})
	}
	c.do(create...)
	renewed := c.do(renew...)[0].Index
	server.Until(t, "the expiry", func() bool { return c.do(get("/"))[0].Index == renewed+5000 })
	r, _, err := c.GetAt(t.Context(), "/", client.AtIndex(renewed+4999), client.GetOptions{Recursive: true})
	if must.Succeed(t, err); len(filesIn(r.Node)) != 5000 {
		t.Errorf("there was a state with %d of the keys", len(filesIn(r.Node)))
	}
}
