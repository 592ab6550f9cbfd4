//go:build long

package consistency

import (
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// TestIdleDatabaseIsNotReadAgain: a member that does read agrees, and damage is found all the same.
func TestIdleDatabaseIsNotReadAgain(t *testing.T) {
	t.Parallel()
	_, members := withKeys(t, cluster.Options{Size: 3, Args: []string{often, "--log-level=debug", "--log-format=json"}})
	for _, m := range members {
		m.AwaitLog(`"v3 unchanged":true`)
	}
	members[0].Stop()
	members[0].Start()
	agree(t, members...)
	alter(t, members[1], good, bad)
	server.AwaitAnswer(t, members[1].Endpoint+"/v2/keys/k", 503, "corrupt cluster")
	alarms(t, members[2], 1)
}
