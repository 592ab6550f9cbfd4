//go:build long

package browser

import (
	"encoding/json"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/program/copies"
)

func TestRules(t *testing.T) {
	t.Parallel()
	walk(t, "rules.js", startWithShare(t).Endpoint)
}

func TestViewsBecomeCurrentAgain(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "current.js", s.Endpoint)
}

// inEachAPI runs a test for v2 and for v3.
func inEachAPI(t *testing.T, test func(t *testing.T, api string)) {
	t.Parallel()
	for _, api := range []string{"v2", "v3"} {
		t.Run(api, func(t *testing.T) { test(t, api) })
	}
}

// onlyV2InCI leaves v3 to a release's tests. It is for code of the page that both APIs share.
func onlyV2InCI(t *testing.T, api string) {
	if api == "v3" {
		need.Full(t)
	}
}

func TestLateResponses(t *testing.T) {
	need.Full(t)
	inEachAPI(t, func(t *testing.T, api string) { walk(t, "late.js", startWithShare(t).Endpoint, api) })
}

func TestWordsOfAccess(t *testing.T) {
	need.Full(t)
	inEachAPI(t, func(t *testing.T, api string) { walk(t, "words.js", startWithShare(t).Endpoint, api) })
}

func TestImportsAgree(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		s, _ := start(t)
		walk(t, "imports.js", s.Endpoint, api, server.Build(t))
	})
}

func TestCopiesAgree(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		copies.Run(t, api, true, func(endpoint string, actions []copies.Action) {
			text, err := json.Marshal(actions)
			must.Succeed(t, err)
			walk(t, "copies.js", endpoint, api, string(text))
		})
	})
}

func TestBusyAndQuietKeys(t *testing.T) {
	need.Full(t)
	inEachAPI(t, func(t *testing.T, api string) {
		s, _ := start(t)
		walk(t, "busy.js", s.Endpoint, api)
	})
}

func TestKeyOpensBeforeSlowTree(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		s, _ := start(t)
		walk(t, "slowtree.js", s.Endpoint, api)
	})
}
