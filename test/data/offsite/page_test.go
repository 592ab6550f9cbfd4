//go:build long

package offsite

import (
	"io"
	"net/http"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/server"
)

func TestWebPageIsNoEmptyBucket(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b)
	server.Put(t, s.Endpoint, "/k", "kept")
	awaitUpload(t, s)
	s.Kill()

	b.Fail(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		_, _ = io.WriteString(w, "<html><body>Back soon</body></html>")
	})
	blank := server.Launch(t, server.Options{Args: b.Flags()})
	blank.AwaitLog(t, "waiting for the bucket", "not that of an S3 store")
	b.Fail(nil)
	blank.Exits(t, 1, "--restore latest")
}
