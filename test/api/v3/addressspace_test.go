package v3

import (
	"path/filepath"
	"testing"

	"pando/test/harness/server"
)

// TestMapFits: the database's memory map fits into the address space, whatever the quota is.
func TestMapFits(t *testing.T) {
	t.Parallel()
	limited := filepath.Join(t.TempDir(), "limited")
	script := "#!/bin/sh\nulimit -v 8388608 && exec '" + server.Build(t) + "' \"$@\"\n"
	server.WriteProgram(t, limited, script)
	for name, o := range map[string]server.Options{
		"8 GiB of address space": {Binary: limited},
		"the largest quota":      {Args: []string{"--quota-backend-bytes", "9223372036854775807"}},
	} {
		t.Run(name, func(t *testing.T) {
			for revision := int64(2); revision <= 3; revision++ {
				s := server.Start(t, o)
				c := connect(t, s)
				if done, err := c.Put(t.Context(), "k", "v"); err != nil || done.Header.Revision != revision {
					t.Fatalf("a put: %v, %v", done, err)
				}
				if _, err := c.Defragment(t.Context(), s.Endpoint); err != nil {
					t.Fatal(err)
				}
				s.Kill()
				o.Dir = s.Dir
			}
		})
	}
}
