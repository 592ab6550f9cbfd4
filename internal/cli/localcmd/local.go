package localcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"pando/config"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/host/syscalls"
	"pando/internal/network/endpoint"
	"pando/internal/wait"
)

// LocalHelp explains `pando local`.
const LocalHelp = `Each member is a process of its own, and runs until Ctrl-C. The data stays in
the directory, and is used again by the next start. Members log only warnings.`

// localCluster is `pando local`: the cluster that everybody tries first.
type localCluster struct {
	dir            string
	clients, peers []string // host:port of each member
	extra          []string // flags that every member gets
}

// Local is `pando local`.
func Local(f *flags.Set) session.Action {
	dir := f.String("dir", "local.pando", "`Directory` for the members' data.")
	clients := f.String("clients", "127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379", "Client `addresses`, one for each member.")
	peers := f.String("peers", "127.0.0.1:2380,127.0.0.1:22380,127.0.0.1:32380", "Peer `addresses`, one for each member.")
	return func(ctx context.Context, _ *session.Session, memberFlags []string) error {
		c := localCluster{dir: *dir, extra: memberFlags}
		var clientsErr, peersErr error
		c.clients, clientsErr = addresses("--clients", *clients)
		c.peers, peersErr = addresses("--peers", *peers)
		if err := errors.Join(clientsErr, peersErr); err != nil {
			return err
		}
		if len(c.clients) != len(c.peers) {
			return fmt.Errorf("%d client addresses but %d peer addresses", len(c.clients), len(c.peers))
		}
		return c.run(ctx)
	}
}

// addresses reads a list of host:port. URLs are understood, because every other flag takes those.
func addresses(flag, list string) ([]string, error) {
	all := config.SplitList(list)
	for i, text := range all {
		address := strings.TrimSuffix(strings.TrimPrefix(text, "http://"), "/")
		host, port, err := net.SplitHostPort(address)
		if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || strings.Contains(host, "/") {
			return nil, fmt.Errorf("%s: %q is not an address like 127.0.0.1:2379", flag, text)
		}
		host = cmp.Or(host, "127.0.0.1")
		all[i] = net.JoinHostPort(host, port)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: want addresses like 127.0.0.1:2379,127.0.0.1:22379", flag)
	}
	return all, nil
}

func (c *localCluster) name(i int) string { return fmt.Sprintf("node%d", i+1) }

// run starts the members and waits until ctx ends or one of them does; then it
// stops the others.
func (c *localCluster) run(ctx context.Context) error {
	if err := c.checkPorts(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make([]error, len(c.clients))
	var split, tooSmall error
	var checkOnce sync.Once
	out := log.New(os.Stdout, "", 0) // keeps the members' lines apart, and has no buffer
	var members sync.WaitGroup
	for i := range c.clients {
		members.Go(func() {
			defer cancel() // a cluster of fewer is not what was asked for
			if err := c.member(ctx, self, i, out); err != nil && ctx.Err() == nil {
				ended[i] = fmt.Errorf("%s: %w", c.name(i), err)
				checkOnce.Do(func() { tooSmall = c.checkSizes(ctx) }) // a new member exits beside a smaller cluster
			}
		})
	}
	members.Go(func() {
		split = c.announce(ctx, out)
		if split != nil {
			cancel()
		}
	})
	members.Wait()
	return errors.Join(append(ended, cmp.Or(split, tooSmall))...)
}

// checkPorts refuses addresses that are taken. Another cluster there would answer for this one, and
// its members would have the same IDs.
func (c *localCluster) checkPorts() error {
	for _, address := range slices.Concat(c.clients, c.peers) {
		l, err := net.Listen("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("%s is in use: stop the server there, or give other --clients and --peers", address)
		}
		if err != nil {
			return err
		}
		defer l.Close()
	}
	return nil
}

// announce waits until all members serve, and says where to connect and what to try.
func (c *localCluster) announce(ctx context.Context, out *log.Logger) error {
	for i, client := range c.clients {
		for fetch(ctx, "http://"+client+"/health").Code != http.StatusOK {
			if !wait.Sleep(ctx, 50*time.Millisecond) {
				return nil
			}
		}
		if err := c.checkSize(ctx, i); err != nil {
			return err
		}
	}
	out.Printf("the data is in %s; Ctrl-C stops the members\nready: clients connect to http://%s; try: curl http://%s/v2/keys/greeting -XPUT -d value=hello",
		c.dir, strings.Join(c.clients, ", http://"), c.clients[0])
	return nil
}

// checkSizes is checkSize for each member that responds at once.
func (c *localCluster) checkSizes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for i := range c.peers {
		if err := c.checkSize(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// checkSize fails if a member's data belongs to a smaller cluster. The additional members would
// form a cluster of their own.
func (c *localCluster) checkSize(ctx context.Context, i int) error {
	var members []struct{}
	err := json.Unmarshal(fetch(ctx, "http://"+c.peers[i]+"/members").Body, &members)
	if err != nil || len(members) >= len(c.peers) {
		return nil // run reports a member that has stopped responding
	}
	return fmt.Errorf("%s holds a cluster of %d, not of %d: give the earlier --clients and --peers, or another --dir",
		c.dir, len(members), len(c.peers))
}

// fetch returns a member's response, which is empty after a failure.
func fetch(ctx context.Context, url string) endpoint.Answer {
	got, _ := endpoint.Call(ctx, endpoint.NewClient(endpoint.Options{}), http.MethodGet, url, nil)
	return got
}

// member runs one member to its end. It is asked to stop when ctx ends.
func (c *localCluster) member(ctx context.Context, self string, i int, out *log.Logger) error {
	var initial []string
	for j, peer := range c.peers {
		initial = append(initial, c.name(j)+"=http://"+peer)
	}
	client, peer := "http://"+c.clients[i], "http://"+c.peers[i]
	cmd := exec.CommandContext(ctx, self, append([]string{
		"--name", c.name(i), "--data-dir", filepath.Join(c.dir, c.name(i)),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", strings.Join(initial, ","), "--log-level", "warn",
	}, c.extra...)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	// Ctrl-C reaches the whole group of a terminal; the members are told by us, once,
	// or by Linux when we are killed. That watches the thread that starts them.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	syscalls.SignalOrphan(cmd, syscall.SIGTERM)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	// A line that is longer than the buffer continues in the next line of the output.
	for lines := bufio.NewReaderSize(output, 1<<20); ; {
		line, _, err := lines.ReadLine()
		if err != nil { // the member has closed its output
			return cmd.Wait()
		}
		// Members that stop at the same time miss each other, and warn of it.
		if ctx.Err() == nil || !bytes.Contains(line, []byte(" WARN ")) {
			out.Printf("%s | %s", c.name(i), line)
		}
	}
}
