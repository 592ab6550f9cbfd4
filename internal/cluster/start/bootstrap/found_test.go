package bootstrap

import (
	"errors"
	"reflect"
	"testing"

	"pando/config"
	"pando/internal/network/peer"
)

// TestGate has a verdict for each sign and each way of founding, as the table in docs/dev/identity.md does.
func TestGate(t *testing.T) {
	const found, exit, await = "found", "exit", "wait"
	ways := [...]founder{
		{selfManaged: true, alone: true},
		{selfManaged: true, alone: true, repair: true},
		{alone: true},
		{alone: true, repair: true},
		{},
		{repair: true},
	}
	rows := []struct {
		seen     signs
		names    string
		verdicts [len(ways)]string
	}{
		{signs{}, "", [...]string{found, found, found, found, found, found}},
		{signs{ownBackup: "FILE"}, "FILE", [...]string{exit, exit, exit, await, exit, exit}},
		{signs{ownData: "DIR"}, "DIR", [...]string{exit, exit, exit, exit, exit, exit}},
		{signs{rival: "URL"}, "URL", [...]string{exit, exit, exit, exit, exit, exit}},
		{signs{ownBackup: "FILE", ownData: "DIR"}, "DIR", [...]string{exit, exit, exit, exit, exit, exit}},
		{signs{ownBackup: "FILE", rival: "URL"}, "URL", [...]string{exit, exit, exit, exit, exit, exit}},
	}
	covered := map[string]bool{}
	for _, row := range rows {
		for field, value := range reflect.ValueOf(row.seen).Fields() {
			covered[field.Name] = covered[field.Name] || !value.IsZero()
		}
		for i, way := range ways {
			err := row.seen.refusal(way)
			got := exit
			if err == nil {
				got = found
			} else if errors.Is(err, ErrAwaitPeers) {
				got = await
			}
			if got != row.verdicts[i] {
				t.Errorf("%+v beside %+v: got %s, want %s", way, row.seen, got, row.verdicts[i])
			}
			expect(t, "the message", err, row.names)
		}
	}
	for sign, hasRow := range covered {
		if !hasRow {
			t.Errorf("the sign %s has no row", sign)
		}
	}
}

func TestRival(t *testing.T) {
	const own, other = 1, 2
	at, elsewhere := []string{"a:2380"}, []string{"x:2380"}
	founders := []config.Member{{Name: "a", PeerURLs: at}, {Name: "b", PeerURLs: []string{"b:2380"}}}
	for name, c := range map[string]struct {
		cluster uint64
		listed  peer.Member
		rival   string
	}{
		"by its name":              {other, peer.Member{Name: "a", PeerURLs: elsewhere, ClientURLs: at}, at[0]},
		"by its peer URLs":         {other, peer.Member{Name: "x", PeerURLs: at, ClientURLs: at}, at[0]},
		"this member is late":      {own, peer.Member{Name: "a", PeerURLs: at, ClientURLs: at}, ""},
		"it has never served":      {other, peer.Member{Name: "a", PeerURLs: at}, ""},
		"a stranger":               {other, peer.Member{Name: "x", PeerURLs: elsewhere, ClientURLs: at}, ""},
		"a stranger with b's name": {other, peer.Member{Name: "b", PeerURLs: elsewhere, ClientURLs: at}, ""},
	} {
		reply := peer.Reply{Members: []peer.Member{c.listed}}
		reply.At, reply.Cluster = at[0], c.cluster
		if got := rivalAmong(founders, own, []peer.Reply{reply}); got != c.rival {
			t.Errorf("%s: got %q, want %q", name, got, c.rival)
		}
	}
}
