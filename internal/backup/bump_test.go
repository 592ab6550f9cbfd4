package backup_test

import (
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestRestoreGivesOutNoIndexAgain(t *testing.T) {
	t.Parallel()
	s, file := server.Start(t, server.Options{}), newPath(t)
	clitest.Run(t, s, "set --v3 /a 1")
	snapshot := saved(t, s) // without v2 keys
	clitest.Run(t, s, "set /a 1", "backup "+file)
	ofBoth := saved(t, s)
	must.Succeed(t, s.Stop())
	const revision = 2
	const usual = 100_000_000 // with ten times as much, the third restore would pass the 32 bits of old clients
	for name, c := range map[string]struct {
		args []string
		jump int64
	}{
		"a backup":             {[]string{file}, usual},
		"a directory":          {[]string{s.Dir}, usual},
		"no jump":              {[]string{file, "--bump-index", "0"}, 0},
		"a snapshot of both":   {[]string{ofBoth}, usual},
		"a v3 snapshot":        {[]string{snapshot}, usual},
		"a raised v3 snapshot": {[]string{snapshot, "--bump-index", "5000"}, 5000},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newPath(t)
			out := server.Pando(t, append([]string{"restore", "--data-dir", dir}, c.args...)...)
			if want := c.jump == usual; strings.Contains(out, "jumped ahead") != want {
				t.Errorf("want a note of the jump: %t, got %q", want, out)
			}
			restored := server.Start(t, server.Options{Dir: dir})
			v2, err := clitest.ClientOf(t, restored).Get(t.Context(), "/", client.GetOptions{})
			must.Succeed(t, err)
			v3, err := content.Connect(t, restored.Endpoint).Get(t.Context(), "/a")
			must.Succeed(t, err)
			if rest := int64(v2.Index) - c.jump; rest < 0 || rest > 100 || v3.Header.Revision != revision+c.jump {
				t.Errorf("want a jump of %d, got index %d and revision %d", c.jump, v2.Index, v3.Header.Revision)
			}
		})
	}
}
