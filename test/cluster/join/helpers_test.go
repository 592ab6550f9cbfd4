package join

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// send returns the status and the body of the answer. The status is 0 if there is none.
func send(c *http.Client, method, url, body string, header ...string) (int, string) {
	header = append([]string{"Content-Type", server.FormType}, header...)
	status, text, err := server.Fetch(c, method, url, body, header...)
	if err != nil {
		return 0, err.Error()
	}
	return status, text
}

// expect sends a request whose answer has to have a status; 0 stands for a refused connection.
func expect(t *testing.T, want int, c *http.Client, method, url, body string, header ...string) string {
	t.Helper()
	status, text := send(c, method, url, body, header...)
	if status != want {
		t.Errorf("%s %s %s: %d, not %d: %s", method, url, body, status, want, text)
	}
	return text
}

// putV3 is the body of /v3/kv/put.
func putV3(key string) string {
	return fmt.Sprintf(`{"key":%q,"value":"MQ=="}`, base64.StdEncoding.EncodeToString([]byte(key)))
}

// certify runs `pando cert`, and returns the directory of the files.
func certify(t *testing.T, m *managed.Member, name string, flags ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "certs")
	m.Pando(t, append([]string{"cert", name, "--out", dir}, flags...)...)
	return dir
}

func clientOf(t *testing.T, dir, name string) *http.Client {
	t.Helper()
	return managed.HTTP(t, managed.TLS(t, dir, name))
}

// fails runs a command that has to fail, and to say the text.
func fails(t *testing.T, m *managed.Member, text string, args ...string) {
	t.Helper()
	if out, err := m.Command(t, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		t.Errorf("pando %s: %v, without %q:\n%s", strings.Join(args, " "), err, text, out)
	}
}

type listed struct {
	ID, Name string
}

// list returns the members as one of them sees them.
func list(t *testing.T, m *managed.Member) []listed {
	t.Helper()
	var answer struct{ Members []listed }
	text := expect(t, http.StatusOK, managed.HTTP(t, m.Root(t)), http.MethodPost, m.Endpoint+"/v3/cluster/member/list", "{}")
	must.Succeed(t, json.Unmarshal([]byte(text), &answer))
	return answer.Members
}

// filesWith returns the files below a directory that contain a text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		head, err := io.ReadAll(io.LimitReader(f, 1<<20)) // a segment of the log is mostly unused
		if strings.Contains(string(head), text) {
			found = append(found, strings.TrimPrefix(path, dir+"/"))
		}
		return err
	})
	must.Succeed(t, err)
	return found
}
