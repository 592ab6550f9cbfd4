//go:build long

package browser

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// bareNginx has nothing but proxy_pass below a prefix, and keeps its files in its own directory.
const bareNginx = `daemon off; master_process off; pid pid; events {}
http {
	access_log off;
	client_body_temp_path a; proxy_temp_path b; fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
	server { listen %s; location /store/ { proxy_pass %s/; } }
}`

// TestBehindNginx opens the page by a name, to which a browser sends no Sec-Fetch-Site.
func TestBehindNginx(t *testing.T) {
	need.Full(t)
	t.Parallel()
	need.Test(t, need.Program("nginx"))
	s, c := start(t)
	put(t, c, "/app/a", "value", "old")
	put3(t, s.Endpoint, 0, "/app/a", "old")

	dir, address := t.TempDir(), server.FreeAddr(t)
	file := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, bareNginx, address, s.Endpoint), 0o600); err != nil {
		t.Fatal(err)
	}
	server.LaunchCommand(t, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", file))
	server.Until(t, "nginx listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	_, port, _ := net.SplitHostPort(address)
	walk(t, "nginx.js", "http://pando.test:"+port+"/store", s.Endpoint)
}
