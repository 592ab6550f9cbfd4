package client

import "testing"

func TestEventsThatAQuietWatchIgnores(t *testing.T) {
	for _, watched := range []string{"/_svc/web10", "_svc//web10/"} {
		for key, want := range map[string]bool{
			"/_svc": false, "/_svc/web10": false, "/_svc/web10/a_b": false,
			"/_s": true, "/_svc/web1": true, "/_svc/web10/_a": true, "/_svc/web10/a/_b/c": true,
		} {
			if got := (&Watcher{key: watched}).ignores(key); got != want {
				t.Errorf("a watch of %s ignores %s: %t", watched, key, got)
			}
		}
	}
	if root := (&Watcher{key: "/"}); root.ignores("/a") || !root.ignores("/_a") {
		t.Error("a watch of the root ignores the wrong keys")
	}
}
