package admin

import (
	"cmp"
	"io"
	"net/http"
	"strings"

	"pando/httpapi/internal/wire"
	"pando/internal/network/etcdversion"
	"pando/store"
)

// notDecided is the cluster's version before the first election.
const notDecided = "not_decided"

// Version answers on both ports, at any time: docs/dev/spec/cluster.md, section 5. A client port that serves the v3 API, too,
// says the version of that: programs choose by it how they speak v3, and those of v2 do not ask.
func Version(s interface{ View() *store.View }, v3 func() string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		server, cluster := etcdversion.Server, s.View().ClusterVersion()
		if v3 != nil && v3() != "" {
			server = v3()
			if cluster != "" {
				cluster = server[:strings.LastIndex(server, ".")+1] + "0" // it has no patch level
			}
		}
		w.Header()["Content-Type"] = wire.TypeJSON
		_, _ = io.WriteString(w, `{"etcdserver":"`+server+`","etcdcluster":"`+cmp.Or(cluster, notDecided)+`"}`)
	}
}
