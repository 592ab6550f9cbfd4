package ports

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/zap"

	"pando/config"
)

// TestUnixSocket: only what a killed process has left behind is replaced, and no client can look like a machine.
func TestUnixSocket(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) []config.Listen {
		file := filepath.Join(dir, name)
		return []config.Listen{{URL: "unixs://" + file, File: file}}
	}
	left, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "left")})
	if err != nil {
		t.Fatal(err)
	}
	left.SetUnlinkOnClose(false)
	left.Close()
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}

	ls, err := listen(at("left"), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	defer ls.close()
	if got := ls[0].url(); got != at("left")[0].URL {
		t.Errorf("it says %s", got)
	}
	for _, name := range []string{"left", "file"} {
		if more, err := listen(at(name), zap.NewNop()); err == nil {
			more.close()
			t.Errorf("%s was taken from its owner", name)
		}
	}
	if b, err := os.ReadFile(filepath.Join(dir, "file")); string(b) != "precious" {
		t.Errorf("the file has %q, %v", b, err)
	}

	t.Chdir(dir)
	c, err := net.DialUnix("unix", &net.UnixAddr{Name: "10.0.0.1:80"}, &net.UnixAddr{Name: "left"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	accepted, err := ls[0].Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	if from := accepted.RemoteAddr().String(); from != "@" {
		t.Errorf("the client is %s", from)
	}
}
