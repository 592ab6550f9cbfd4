//go:build long

package surroundings

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// TestRestore takes a cluster back to an older value. A watch there has to report that value, and a
// mirror into that cluster has to replace it again. A restore raises the indexes, so only the new
// cluster ID tells of it.
func TestRestore(t *testing.T) {
	serveNames(t)
	inEach(t, []string{"etcd's gRPC proxy", "failing search domain"}, func(p *place) {
		if p.restore == nil || p.lacks&writeAccess != 0 {
			return
		}
		source := server.Start(p, server.Options{Args: serverFlags})
		var all []*followers
		for _, v3 := range p.apis() {
			all = append(all, startFollowers(p, source, v3))
		}
		backup := filepath.Join(p.TempDir(), "backup")
		clitest.Run(p.T, p.leader(), "backup "+backup)
		for _, f := range all {
			f.write("lost")
		}
		p.restore(backup)
		for _, f := range all {
			f.awaitCopy("lost")
			f.awaitReport("saved", 2)
		}
	})
}

// followers are a watch of /watched in a surrounding, and a mirror into /copy there.
type followers struct {
	place  *place
	source *server.Server
	v3     bool
	watch  *server.Server
}

func startFollowers(p *place, source *server.Server, v3 bool) *followers {
	f := &followers{place: p, source: source, v3: v3}
	url := "http://" + renamed(p.address(v3), p.host)
	index := f.set(p.leader(), "/watched", "first")
	f.set(source, "/source/key", "first")
	watch := fmt.Sprintf("--v3=%t watch --forever --after-index %d /watched", v3, index)
	f.watch = clitest.Launch(p.T, clitest.At(url, watch)...)
	clitest.Launch(p.T, "mirror", "--timeout=1m", fmt.Sprint("--v3=", v3), source.Endpoint+"/source", url+"/copy")
	f.write("saved")
	return f
}

func (f *followers) set(at *server.Server, key, value string) (index uint64) {
	r, err := clitest.SpaceOf(f.place.T, at, f.v3, "").Set(f.place.Context(), key, value, client.SetOptions{})
	must.Succeed(f.place, err)
	return r.Node.ModifiedIndex
}

// write returns when both commands have seen a new value.
func (f *followers) write(value string) {
	f.set(f.place.leader(), "/watched", value)
	f.set(f.source, "/source/key", value)
	f.awaitCopy(value)
	f.awaitReport(value, 1)
}

func (f *followers) awaitCopy(value string) {
	space := clitest.SpaceOf(f.place.T, f.place.leader(), f.v3, "")
	server.Until(f.place, fmt.Sprintf("mirror --v3=%t copies %q", f.v3, value), func() bool {
		r, err := space.Get(f.place.Context(), "/copy/key", client.GetOptions{Quorum: true})
		return err == nil && r.Node.Value == value
	})
}

func (f *followers) awaitReport(value string, times int) {
	server.Until(f.place, fmt.Sprintf("watch --v3=%t prints %q %d times", f.v3, value, times), func() bool {
		return strings.Count(f.watch.Log(), value+"\n") >= times
	})
}
