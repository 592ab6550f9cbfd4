//go:build long

package treecmd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// One renewal after the other would take three times as long as the TTL.
func TestDistantMirrorHoldsAllLiveKeys(t *testing.T) {
	t.Parallel()
	const keys, ttl, roundTrip = 100, 10 * time.Second, 300 * time.Millisecond
	for _, v3 := range []bool{false, true} {
		t.Run(fmt.Sprint("v3=", v3), func(t *testing.T) {
			t.Parallel()
			s, api := server.Start(t, server.Options{}), fmt.Sprint("--v3=", v3)
			content.Register(t, s.Endpoint, v3, keys, ttl)
			clitest.Launch(t, "mirror", api, s.Endpoint+"/c", cluster.Distant(t, s.Endpoint, roundTrip)+"/copy")
			timing.Hold(ttl * 3 / 2)
			server.Until(t, "the destination has all keys", func() bool {
				list, _, _ := clitest.Try(t, s.Endpoint, api+" ls /copy")
				return strings.Count(list, "\n") == keys
			})
		})
	}
}

// The burst takes twice as long as the TTL.
func TestMirrorRenewsCopiesDuringABurst(t *testing.T) {
	t.Parallel()
	timing.Outrun(t, 4*time.Second, func(ttl *timing.Timer) error {
		s := server.Start(t, server.Options{})
		c := clitest.ClientOf(t, s)
		content.Register(t, s.Endpoint, false, 1, ttl.Length)
		mirror := clitest.Launch(t, "mirror", s.Endpoint+"/c", cluster.Distant(t, s.Endpoint, ttl.Length/50)+"/copy")
		mirror.AwaitLog(t, " created")
		before, err := c.Get(t.Context(), "/copy/0", client.GetOptions{})
		if err != nil {
			return err
		}
		burst := make([]client.Op, 50)
		for i := range burst {
			burst[i] = client.Op{Method: "PUT", Key: fmt.Sprint("/c/burst", i)}
		}
		must.Return(t)(c.Txn(t.Context(), burst...))
		server.AwaitAnswer(t, s.Endpoint+"/v2/keys/copy/burst49", 200, "")
		after, err := c.Get(t.Context(), "/copy/0", client.GetOptions{})
		if err == nil && after.Node.CreatedIndex != before.Node.CreatedIndex {
			err = fmt.Errorf("the copy was created again at index %d, and should have stayed", after.Node.CreatedIndex)
		}
		return err
	})
}

func TestMirrorOfSharedKeysThatExpireThroughTheOtherAPI(t *testing.T) {
	t.Parallel()
	for api, other := range map[string]string{"--v3=false": "--v3", "--v3": "--v3=false"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s := startDisposable(t)
			expires := func(key string) func() bool {
				return func() bool {
					out, _, _ := clitest.Try(t, s.Endpoint, api+" -o json get "+key)
					return strings.Contains(out, `"ttl":`)
				}
			}
			clitest.Run(t, s.Server, other+" set --ttl 1h /a/early 1")
			clitest.Launch(t, "mirror", api, s.Endpoint+"/a", s.Endpoint+"/c").AwaitLog(t, " created")
			clitest.Run(t, s.Server, "share /a", api+" mirror --once "+s.Endpoint+"/a "+s.Endpoint+"/once")
			server.Until(t, "the single copy expires", expires("/once/early"))
			server.Until(t, "the copy of a key from before the share expires", expires("/c/early"))
			clitest.Run(t, s.Server, other+" set --ttl 1h /a/late 1")
			server.Until(t, "the copy of a later key expires", expires("/c/late"))
			clitest.Run(t, s.Server, other+" set --ttl 1 /a/early 2", other+" set /a/late 2")
			s.awaitNames(t, api, "late")
			server.Until(t, "the copy of a permanent key is permanent", func() bool { return !expires("/c/late")() })
		})
	}
}

func TestMirrorWarnsOfInOrderKeys(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	const warning = "is named after an index that this cluster has not reached"
	mirror := clitest.Launch(t, "mirror", s.Endpoint+"/a", s.Endpoint+"/b")
	mirror.AwaitLog(t, " created")
	clitest.Run(t, s, "set /a/00000000000000000900 job")
	mirror.AwaitLog(t, warning)
	clitest.Says(t, 0, []string{"mirror", "--once", s.Endpoint + "/a", s.Endpoint + "/c"}, warning)
}
