package v3

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// snapshotError reads a whole snapshot through gRPC. header has names and values.
func snapshotError(ctx context.Context, c pb.MaintenanceClient, header ...string) error {
	stream, err := c.Snapshot(metadata.AppendToOutgoingContext(ctx, header...), &pb.SnapshotRequest{})
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func TestSnapshotWithV2KeysStaysOnThisMachine(t *testing.T) {
	t.Parallel()
	for _, remoteBackups := range []string{"false", "true"} {
		s := server.Start(t, server.Options{Args: []string{"--remote-backups=" + remoteBackups}})
		c := pb.NewMaintenanceClient(connect(t, s).ActiveConnection())
		expect := func(refused bool, header ...string) {
			t.Helper()
			err := snapshotError(t.Context(), c, header...)
			if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "--remote-backups")) {
				t.Errorf("gRPC with %q: %v; want a refusal: %t", header, err, refused)
			}
			header = append(header, "Grpc-Metadata-Pando-From-This-Machine", "true")
			_, body, err := server.Fetch(http.DefaultClient, "POST", s.Endpoint+"/v3/maintenance/snapshot", "{}", header...)
			if err != nil || strings.Contains(body, `"blob"`) == refused {
				t.Errorf("JSON with %q: %.200s, %v; want a refusal: %t", header, body, err, refused)
			}
		}
		// Empty directories are no keys. A lock leaves one.
		clitest.Run(t, s, "set --v3 /a 1", "lock --ttl 600 job -- true", "mkdir /service/members")
		expect(false, "X-Forwarded-For", "192.0.2.7")

		server.Put(t, s.Endpoint, "/service/_hidden", "1")
		expect(false)
		expect(remoteBackups == "false", "X-Forwarded-For", "127.0.0.1")
		expect(remoteBackups == "false", "Forwarded", "for=192.0.2.7")
	}
}

func TestSnapshotWithV2KeysNeedsRoot(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{cheap, "--remote-backups"}})
	clitest.Run(t, s, "set /secret 1", "user add root:pw", "user add ann:pw", "auth enable")
	for login, want := range map[string]bool{"": false, "ann:pw": false, "root:pw": true} {
		file := filepath.Join(t.TempDir(), "saved")
		out, err := server.Etcdctl(t, "--endpoints", s.Endpoint, "--user="+login, "snapshot", "save", file).CombinedOutput()
		if _, missing := os.Stat(file); (err == nil) != want || (missing == nil) != want {
			t.Errorf("as %q: %v; want a file: %t\n%s", login, err, want, out)
		}
	}
	clitest.Run(t, s, "-u root:pw rm /secret")
	must.Succeed(t, snapshotError(t.Context(), pb.NewMaintenanceClient(connect(t, s).ActiveConnection())))
}
