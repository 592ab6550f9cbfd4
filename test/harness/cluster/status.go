package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"pando/test/harness/server"
)

// CheckStatus compares `pando status` at a member with what a client sees there, whatever the fault is.
// If the request keeps failing for longer than the request timeout, the command must report a problem.
// A nil request says that the cluster has settled: the command must then stop reporting problems.
// The member's client port must have no TLS.
func (m *Member) CheckStatus(request func() error) {
	c := m.cluster
	c.t.Helper()
	if request == nil {
		c.Await("a status without problems at "+m.Name, Patience, func() error {
			if found := m.problems(); len(found) > 0 {
				return fmt.Errorf("%q", found)
			}
			return nil
		})
		return
	}
	var firstFailure time.Time
	c.Await("a problem in the status, or a success at "+m.Name, 3*Patience, func() error {
		asked := time.Now()
		if len(m.problems()) > 0 {
			return nil
		}
		err := request()
		if firstFailure.IsZero() {
			firstFailure = time.Now()
		}
		if err != nil && asked.Sub(firstFailure) > Request {
			c.Fatalf("pando status finds no problem, although requests keep failing at %v: %v", m, err)
		}
		return err
	})
}

// problems omits those that a busy machine or a test's small disk causes, and that fail no request.
func (m *Member) problems() (texts []string) {
	t := m.cluster.t
	command := "status -o json --timeout 2s --endpoints " + m.client
	var out string
	if m.Host != nil {
		out, _ = m.Host.Try(server.Build(t) + " " + command) // the output tells
	} else {
		out, _ = server.TryPando(t, strings.Fields(command)...)
	}
	for line := range strings.Lines(out) { // warnings and errors have lines of their own
		var verdict struct{ Problems []struct{ Text string } }
		if json.Unmarshal([]byte(line), &verdict) != nil || verdict.Problems == nil {
			continue
		}
		for _, p := range verdict.Problems {
			texts = append(texts, p.Text)
		}
		return slices.DeleteFunc(texts, func(text string) bool {
			return strings.HasSuffix(text, "is slow") || strings.HasSuffix(text, "is nearly full")
		})
	}
	m.cluster.Fatalf("pando status has printed no verdict:\n%s", out)
	return nil
}
