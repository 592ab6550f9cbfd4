package admin_test

import (
	"regexp"
	"testing"

	"pando/test/harness/apitest"
	"pando/test/harness/must"
)

// namesIn returns the names that a pattern finds in a source file, for code that has no list of them.
func namesIn(t *testing.T, file, pattern string) (names []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(must.Read(t, file), -1) {
		names = append(names, string(match[1]))
	}
	return names
}

func TestOpenAPIHasMembersAndProbes(t *testing.T) {
	const fromQuery = `query(?:\[|\.Get\(|\.Has\()"(\w+)"`
	api := apitest.LoadOpenAPI(t)
	api.Expect("GET,POST /v2/members", nil)
	api.Expect("GET /v2/members/leader", nil)
	api.Expect("PUT,DELETE /v2/members/{id}", nil)
	api.Expect("GET /v2/auth/self", nil)
	api.Expect("GET /health", namesIn(t, "health.go", fromQuery))
	api.Expect("GET /livez", namesIn(t, "probes.go", fromQuery))
	api.Expect("GET /readyz", namesIn(t, "probes.go", fromQuery))
}
