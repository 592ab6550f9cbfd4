package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestFollowAfterForgottenIndex: who copies a tree for long and then follows it from the index of the copy is told what has
// changed meanwhile, though the history has moved on, and nothing else.
func TestFollowAfterForgottenIndex(t *testing.T) {
	need.Long(t)
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	index := uint64(0)
	set := func(key, value string) {
		r, err := c.Set(t.Context(), key, value, client.SetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		index = r.Node.ModifiedIndex
	}
	set("/a/changed", "1")
	set("/a/gone", "1")
	set("/a/same", "1")
	copied := index
	known, err := c.Get(t.Context(), "/a", client.GetOptions{Recursive: true})
	if err != nil {
		t.Fatal(err)
	}
	set("/a/changed", "2")
	set("/a/new", "1")
	if _, err := c.Delete(t.Context(), "/a/gone", client.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	for i := range 1100 { // the history has 1000 events
		set("/other", fmt.Sprint(i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for _, o := range []client.FollowOptions{{Recursive: true, After: copied}, {Recursive: true, Known: known}} {
		want := map[string]string{"set /a/changed": "2", "set /a/new": "1"}
		if o.Known != nil {
			want["delete /a/gone"] = ""
		}
		var skipped []string
		o.Skipped = func(why string) { skipped = append(skipped, why) }
		told, enough := map[string]string{}, errors.New("enough")
		err = c.Follow(ctx, "/a", o, func(r *client.Response) error {
			told[r.Action+" "+r.Node.Key] = r.Node.Value
			if len(told) == len(want) {
				return enough
			}
			return nil
		})
		if err != enough || !maps.Equal(told, want) {
			t.Errorf("told %q, %v, want %q", told, err, want)
		}
		if len(skipped) != 1 || !strings.Contains(skipped[0], fmt.Sprint("after index ", copied)) {
			t.Errorf("Follow has skipped the events after index %d, and says %q", copied, skipped)
		}
	}
}
