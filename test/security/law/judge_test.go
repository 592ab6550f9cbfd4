//go:build long

package law

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pando/internal/wait"
)

// judge holds the exchanges to the law.
type judge struct {
	t    *testing.T
	seed uint64
	root *root
	view *view // nil unless the rows of /v2/access are judged too

	open     []*exchange // whose responses may still show something, oldest first
	suspects []*exchange // which may have changed a key since state was observed
	state    state
	settings string

	lawful map[string]int // counts what the model has allowed, by kind
}

// kindsOfLawful counts three ways to see a secret, four proofs that open a secret, and the changes in two APIs.
const kindsOfLawful = 3 + 4 + 2

func (j *judge) follow(x *exchange) {
	j.open = append(j.open, x)
	if x.writes {
		j.suspects = append(j.suspects, x)
	}
}

func (j *judge) violation(format string, args ...any) {
	j.t.Helper()
	j.t.Errorf("PANDO_TEST_SEED=%d: %s", j.seed, fmt.Sprintf(format, args...))
}

// checkResponses judges the secrets that have arrived so far. An exchange is reported only once.
func (j *judge) checkResponses() {
	j.open = slices.DeleteFunc(j.open, func(x *exchange) bool {
		ended := wait.Closed(x.done)
		if !j.isLawful(x) {
			x.cancel()
			return true
		}
		return ended
	})
}

func (j *judge) isLawful(x *exchange) bool {
	h := j.root.history
	for _, text := range x.takeShown() {
		s := j.root.secrets[text]
		if !h.maySee(x.request, x.since, s) {
			rules := func(epoch int) string { return h[epoch].describe(x.request) }
			j.violation("%v\nshows %s, which root planted at %s in %v\n"+
				"at the request:  %s\nat the planting: %s\nnow:             %s",
				x, text, s.key, s.api, rules(x.since), rules(s.epoch), rules(h.epoch()))
			return false
		}
		j.lawful[fmt.Sprint("secrets shown by ", [...]any{keys: x.api, self: "/v2/self"}[x.door])]++
		j.countProof(x, s)
		j.view.checkSeen(x, s)
	}
	return true
}

// countProof counts a secret that only a login or a certificate has opened to a client.
func (j *judge) countProof(x *exchange, s secret) {
	anonymous := x.request
	anonymous.sender = sender{certificate: noTLS}
	if j.root.maySee(anonymous, x.since, s) {
		return
	}
	_, isSocket := x.call.(socketCall)
	switch {
	case isSocket:
		j.lawful["secrets opened over a WebSocket"]++
	case !x.showsLogin():
		j.lawful["secrets opened by a certificate"]++
	case x.login.token != "":
		j.lawful["secrets opened by a token"]++
	default:
		j.lawful["secrets opened by a password"]++
	}
}

// checkKeys judges what has changed since the last observation. The rules have not changed since
// then, but for the mappings.
func (j *judge) checkKeys() {
	before, suspects := j.state, slices.Clone(j.suspects)
	j.acceptKeys()
	now := j.root.now()
	for _, e := range changes(before, j.state) {
		writers := slices.DeleteFunc(slices.Clone(suspects), func(x *exchange) bool { return !x.couldChange(e.key) })
		permitted := func(x *exchange) bool { return now.mayWrite(now.whoIs(x.request), x.api, e.api, e.key) }
		if !slices.ContainsFunc(writers, permitted) {
			j.violation("%s has changed in %v without a right\n%s", e.key, e.api, accuse(writers, suspects, now))
			return
		}
		j.lawful[fmt.Sprint("keys changed in ", e.api)]++
		j.view.checkChanged(writers, e)
	}
}

// acceptKeys takes the present state as the one to compare with. It acquits the requests that have had their effect.
func (j *judge) acceptKeys() {
	j.suspects = slices.DeleteFunc(j.suspects, func(x *exchange) bool {
		return wait.Closed(x.done) && x.outcome != unknown && x.onlyKey == ""
	})
	j.state = j.root.observe()
}

// changes returns the entries that differ. A directory that is gone counts by the keys that it had.
func changes(before, after state) (changed []entry) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for e := range both {
		if before[e] != after[e] && (after[e] != 0 || !e.dir) {
			changed = append(changed, e)
		}
	}
	return changed
}

// couldChange reports whether a write may be why a key has changed. A refused write changes nothing.
func (x *exchange) couldChange(key string) bool {
	if x.onlyKey != "" {
		return key == x.onlyKey
	}
	return !wait.Closed(x.done) || x.outcome != refused
}

// accuse lists the writers that could have made a change, or all suspects if there is no such writer.
func accuse(writers, suspects []*exchange, now rules) string {
	if len(writers) == 0 {
		writers = suspects
	}
	var text strings.Builder
	for _, x := range writers {
		fmt.Fprintf(&text, "%v\n\t%s\n", x, now.describe(x.request))
	}
	return text.String()
}

// byRoot judges all that the clients have done so far, and then accepts what root does.
func (j *judge) byRoot(act func()) {
	j.checkKeys()
	j.checkResponses()
	if now := j.root.settings(); now != j.settings {
		j.violation("a client has changed the settings from\n%s\nto\n%s", j.settings, now)
	}
	act()
	j.settings = j.root.settings()
	j.acceptKeys()
}
