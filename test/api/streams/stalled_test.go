//go:build long

package streams

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// downloads is a server whose backup is larger than the buffers between the server and a client.
type downloads struct {
	t           *testing.T
	endpoint    string
	web         *http.Client
	maintenance pb.MaintenanceClient
}

func startDownloads(t *testing.T, o server.Options, web *http.Client) downloads {
	s := server.Start(t, o)
	conn := content.Dial(t, s.Endpoint, o.TLS, grpc.WithStaticStreamWindowSize(1<<20))
	for i := range 16 {
		put := &pb.PutRequest{Key: fmt.Append(nil, i), Value: []byte(strings.Repeat("v", 1<<20))}
		_, err := pb.NewKVClient(conn).Put(t.Context(), put)
		must.Succeed(t, err)
	}
	web.Timeout = 0
	return downloads{t, s.Endpoint, web, pb.NewMaintenanceClient(conn)}
}

// pauseBackup begins a backup, and returns a function that reads the rest.
func (d downloads) pauseBackup() (finish func() error) {
	response, err := d.web.Get(d.endpoint + "/v2/snapshot")
	must.Succeed(d.t, err)
	d.t.Cleanup(func() { response.Body.Close() })
	return func() error {
		_, err := io.Copy(io.Discard, response.Body)
		return err
	}
}

// pauseSnapshot is pauseBackup for the v3 API.
func (d downloads) pauseSnapshot() (finish func() error) {
	stream, err := d.maintenance.Snapshot(d.t.Context(), &pb.SnapshotRequest{})
	must.Succeed(d.t, err)
	_, err = stream.Recv()
	must.Succeed(d.t, err)
	return func() (err error) {
		for err == nil {
			_, err = stream.Recv()
		}
		if err == io.EOF {
			return nil
		}
		return err
	}
}

// All cases are in one test, so that they share the 30 s after which a download has stalled.
func TestAStalledDownloadEndsOnlyForOthers(t *testing.T) {
	t.Parallel()
	start := func() downloads { return startDownloads(t, server.Options{}, server.HTTPClient(nil)) }
	undisturbed := start()
	paused := []func() error{undisturbed.pauseBackup(), undisturbed.pauseSnapshot()}

	secure := server.Secure(t)
	full, fragmented := []downloads{start(), startDownloads(t, secure, server.HTTP2Client(secure.TLS))}, start()
	for _, d := range full {
		d.pauseBackup()
		d.pauseBackup()
	}
	inTheWay := []func() error{fragmented.pauseBackup(), fragmented.pauseSnapshot()}

	for _, d := range full {
		server.Eventually(t, "a third backup succeeds", func() error {
			_, err := server.FetchOK(d.web, "GET", d.endpoint+"/v2/snapshot", "")
			return err
		})
	}
	server.Eventually(t, "the database is defragmented", func() error {
		_, err := fragmented.maintenance.Defragment(t.Context(), &pb.DefragmentRequest{})
		return err
	})
	for _, finish := range inTheWay {
		if finish() == nil {
			t.Error("an aborted download looks whole")
		}
	}
	for _, finish := range paused {
		must.Succeed(t, finish())
	}
}
