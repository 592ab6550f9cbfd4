package treecmd_test

import (
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// disposable is a server that can come back at its address with another data directory.
type disposable struct {
	*server.Server
	options server.Options
}

func startDisposable(t *testing.T) *disposable {
	o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	return &disposable{server.Start(t, o), o}
}

// replace starts the server on a blank disk, and runs the lines before the mirror sees it.
func (d *disposable) replace(t *testing.T, mirror *server.Server, lines ...string) {
	clitest.Miss(mirror, func() {
		d.Kill()
		d.Server = server.Start(t, d.options)
		clitest.Run(t, d.Server, lines...)
	})
}

func TestMirrorWhenASideLosesItsData(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, api := range []string{"--v3=false", "--v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			from, to := startDisposable(t), startDisposable(t)
			var sets []string
			for _, name := range strings.Fields("a b c d") {
				sets = append(sets, api+" set /c/"+name+" 1")
			}
			start := func() *server.Server {
				clitest.Run(t, from.Server, sets...)
				mirror := clitest.Launch(t, "mirror", api, "--prune", from.Endpoint+"/c", to.Endpoint+"/c")
				mirror.AwaitLog(t, " created")
				return mirror
			}
			holds := func(keys int) bool {
				list, _, _ := clitest.Try(t, to.Endpoint, api+" ls /c")
				return strings.Count(list, "\n") == keys
			}

			mirror := start()
			to.replace(t, mirror)
			mirror.AwaitLog(t, "the destination was restored or replaced")
			server.Until(t, "a new copy", func() bool { return holds(4) })

			from.replace(t, mirror, sets[:3]...) // as after a restore
			mirror.AwaitLog(t, "1 removed")
			from.replace(t, mirror, sets[0]) // a client has begun to fill the blank server
			mirror.AwaitLog(t, "has only 1 of 3 keys")

			mirror = start()
			mirror.AwaitLog(t, "1 created")
			from.replace(t, mirror)
			mirror.AwaitLog(t, "the source is missing")
			clitest.Says(t, 4, []string{"mirror", api, "--once", "--prune", from.Endpoint, to.Endpoint}, "would remove 4 of 4 keys")
			if !holds(4) {
				t.Error("the copy was pruned")
			}
			clitest.Run(t, from.Server, api+" set /other/a 1", api+" set /other/b 1")
			clitest.Says(t, 4, []string{"mirror", api, "--prune", to.Endpoint + "/c", from.Endpoint}, "would remove 2 of 2 keys")
		})
	}
}

func TestMirrorOfTTLsAndDirectories(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "mkdir --ttl 1h /a/dir", "set /a/key 1", "set --ttl 1h /b/key 1", "set /a/swap 1", "set /b/swap/x 1")
	mirror := clitest.Launch(t, "mirror", "--prune", s.Endpoint+"/a", s.Endpoint+"/b")
	mirror.AwaitLog(t, "1 created, 2 changed, 1 removed")
	clitest.Run(t, s, "updatedir --ttl 0 /a/dir", "setdir /a/swap")
	server.Until(t, "both sides are the same", func() bool {
		_, said, err := clitest.Try(t, s.Endpoint, "diff /a "+s.Endpoint+"/b")
		return err == nil && said == ""
	})
}

func TestMirrorKeepsWhatItMayNotRead(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	for _, line := range []string{
		"set /a 1", "set /a/x 1", "set /b/x 1", "user add root:pw", "user add dev:pw", "role add dev",
		"role grant dev --path /a --read", "role grant dev --path /b* --rw", "user grant dev --roles dev", "auth enable",
	} {
		clitest.Run(t, s, "--v3 "+line)
	}
	clitest.Says(t, 0, clitest.At(s.Endpoint, "--v3 -u dev:pw mirror --once --prune "+s.Endpoint+"/a "+s.Endpoint+"/b"), "0 removed")
}

// The first change makes the mirror look at the source's directory itself, because its copy has a TTL.
func TestMirrorFollowsWithARightBelowTheSource(t *testing.T) {
	need.Long(t)
	t.Parallel()
	from, to := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}}), server.Start(t, server.Options{})
	clitest.Run(t, from, "set /a/first 1", "user add root:pw", "user add dev:pw", "role add dev",
		"role grant dev --path /a/* --read", "user grant dev --roles dev", "auth enable")
	clitest.Run(t, to, "mkdir --ttl 1h /b")
	mirror := clitest.Launch(t, "mirror", strings.Replace(from.Endpoint, "//", "//dev:pw@", 1)+"/a", to.Endpoint+"/b")
	mirror.AwaitLog(t, "1 created")
	clitest.Run(t, from, "-u root:pw set /a/second 2")
	mirror.AwaitLog(t, "1 changes repeated")
	if got := clitest.Run(t, to, "get /b/second"); got != "2\n" {
		t.Errorf("the copy is %q", got)
	}
}
