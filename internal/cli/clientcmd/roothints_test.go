//go:build long

package clientcmd_test

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/managed"
	"pando/test/harness/server"
)

// These tests repeat their commands, because a command on a busy machine may not wait for its note.

func TestRootsPasswordGetsNotesAboutV3(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4"}})
	index := server.Put(t, s.Endpoint, "/app/k", "1").Node.ModifiedIndex
	clitest.Run(t, s, "share /app", "set --v3 /own/k 1", "user add root:pw", "user add app:pw", "role add app",
		"role grant app --path /* --read", "user grant app --roles app", "auth enable")
	says := func(line, note string, want bool) {
		t.Helper()
		server.Until(t, line, func() bool {
			_, said, err := clitest.Try(t, s.Endpoint, line)
			return err == nil && strings.Contains(said, note) == want
		})
	}
	undo := fmt.Sprint("-u root:pw undo --yes --before ", index)
	says("-u root:pw export /", "the v3 API has keys at /", true)
	says("-u app:pw export /", "note:", false)
	says(undo+" /own", "the v3 API has changes at /own", true)
	says(undo+" /none", "--v3", false)

	clitest.Run(t, s, "-u root:pw user add --v3 root:other", "-u root:pw auth enable --v3")
	says(undo+" /own", "the v3 API has changes at /own", true)
	says("-u root:pw export /", "note:", false)
	says("-u root:other undo --v3 --yes --before 2 none", "for keys of the v2 API", true)
	wantNoRefusal(t, s)
}

func TestRootsCertificateGetsNotesAboutV2(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	m.Pando(t, "set", "/k", "1")
	server.Until(t, "the note", func() bool {
		said, _ := m.Command(t, "get", "--v3", "/k").CombinedOutput() // v3 lacks the key
		return strings.Contains(string(said), "the v2 API has keys at /k")
	})
}

// The command's first check for v3 keys has no login, so the share refuses it.
func TestCheckForV3KeysLeavesNoRefusalInTheHistory(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "share /app", "set /k 1", "set --v3 /own/k 1", "user add root:pw", "auth enable")
	server.Until(t, "the note", func() bool {
		_, said, _ := clitest.Try(t, s.Endpoint, "-u root:pw export /")
		return strings.Contains(said, "the v3 API has keys at /")
	})
	history, _, err := clitest.Try(t, s.Endpoint, "-u root:pw history")
	if err != nil || strings.Contains(history, "refused") {
		t.Errorf("%v\n%s", err, history)
	}
	server.Until(t, "a real refusal in the history", func() bool {
		_, _, refusal := clitest.Try(t, s.Endpoint, "set --v3 /app/k 1")
		history, _, _ = clitest.Try(t, s.Endpoint, "-u root:pw history")
		return refusal != nil && strings.Contains(history, "refused")
	})
}
