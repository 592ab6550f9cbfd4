//go:build long

package docs

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// reader follows docs/security.md. The machine a has a cluster that was made with --init, b has a server
// with etcd's flags, and ci has no server. They share a working directory.
type reader struct {
	*testing.T
	bin, work string
	addresses *strings.Replacer
	variables map[string][]string // by machine
}

func newReader(t *testing.T, endpoint string) *reader {
	need.Test(t, need.Program("curl"))
	r := &reader{T: t, bin: t.TempDir(), work: t.TempDir(), variables: map[string][]string{}}
	r.addresses = strings.NewReplacer("https://10.0.0.1:2379", endpoint, "http://10.0.0.2:2379", endpoint)
	must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(r.bin, "pando")))
	must.Succeed(t, os.WriteFile(filepath.Join(r.work, "access.yaml"), []byte(manual.Block(t, "security-file")), 0o644))
	return r
}

// try runs a command that has to succeed, and returns what it prints.
func (r *reader) try(machine, command string) string {
	r.Helper()
	if exported, exports := strings.CutPrefix(command, "export "); exports {
		r.variables[machine] = append(r.variables[machine], strings.Fields(exported)...)
		return ""
	}
	cmd := exec.Command("bash", "-o", "pipefail", "-ec", r.addresses.Replace(command))
	cmd.Dir = r.work
	cmd.Env = slices.Concat([]string{"PATH=" + r.bin + ":" + os.Getenv("PATH")}, r.variables[machine], server.PatientClient)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Errorf("%s$ %s\n%v, and prints\n%s", machine, command, err, out)
	}
	return strings.ReplaceAll(string(out), " \n", "\n")
}

// notesOnTheOtherAPI depend on which APIs have passwords, so the guide omits them.
var notesOnTheOtherAPI = regexp.MustCompile(`note: (v3's user \w+ keeps its own password|authentication is off in).*\n`)

func (r *reader) follow(steps ...manual.Step) {
	r.Helper()
	for _, step := range steps {
		got := notesOnTheOtherAPI.ReplaceAllString(r.try(step.Machine, step.Command), "")
		if masked(got) != masked(step.Output) {
			r.Errorf("%s$ %s\nprints\n%s", step.Machine, step.Command, got)
		}
	}
}

func (r *reader) run(blocks ...string) {
	r.Helper()
	r.follow(manual.Session(r, blocks...)...)
}

func TestSecurityGuide(t *testing.T) {
	a := managed.Start(t, 1, "--bcrypt-cost=4")[0]
	r := newReader(t, a.Endpoint)
	r.variables["a"] = []string{"PANDO_DATA_DIR=" + a.Dir}
	current := func(name string) *http.Client {
		return managed.HTTP(t, managed.TLS(t, filepath.Join(r.work, name), name))
	}
	reads := func(want bool, who string, c *http.Client, key string) {
		t.Helper()
		c.CloseIdleConnections()
		_, inV2 := server.FetchOK(c, http.MethodGet, a.Endpoint+"/v2/keys"+key, "")
		_, inV3 := server.FetchOK(c, http.MethodPost, a.Endpoint+"/v3/kv/range", fmt.Sprintf(`{"key":%q}`, base64.StdEncoding.EncodeToString([]byte(key))))
		if (inV2 == nil) != want || (inV3 == nil) != want {
			t.Errorf("%s should read %s: %t (v2: %v, v3: %v)", who, key, want, inV2, inV3)
		}
	}
	const url = "/prod/db/url"

	r.run("security-give", "security-see")
	r.try("a", "pando set /service/leader one && pando auth export")
	firstOfWeb, firstOfCI := current("web"), current("ci")
	reads(true, "web", firstOfWeb, url)
	r.run("security-rotate")
	reads(false, "web's first certificate", firstOfWeb, url)
	reads(true, "web's second certificate", current("web"), url)
	for _, step := range manual.Session(t, "security-rotate") {
		r.try(step.Machine, strings.ReplaceAll(step.Command, "web", "ci"))
	}
	reads(false, "ci's first certificate", firstOfCI, url)

	r.run("security-take")
	reads(false, "the removed user", current("web"), url)
	reads(true, "the program without a file", current("patroni"), "/service/leader")
	for _, step := range manual.Session(t, "security-now") {
		r.try("a", "pando auth import access.yaml")
		reads(true, "dba", current("dba"), url)
		r.follow(step)
		reads(false, "after "+step.Command+", dba", current("dba"), url)
	}
	r.try("a", "pando cert revoke patroni && echo new | pando user passwd root")
	reads(false, "the revoked certificate", current("patroni"), "/service/leader")
	reads(true, "ci", current("ci"), url)
}

func TestSecurityGuideWithPasswords(t *testing.T) {
	for name, c := range map[string]struct{ apis, flags []string }{
		"v2":         {apis: []string{"v2"}},
		"v3":         {apis: []string{"v3"}},
		"v2 then v3": {[]string{"v2", "v3"}, []string{"--enable-v3"}},
		"v3 then v2": {apis: []string{"v3", "v2"}},
		"v2 is off":  {[]string{"v3"}, []string{"--enable-v2=false"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := server.Start(t, server.Options{Args: append(c.flags, "--bcrypt-cost=4")})
			r := newReader(t, b.Endpoint)
			r.variables["b"] = []string{"ETCDCTL_ENDPOINTS=" + b.Endpoint}
			r.followWithPasswords(b, c.apis)
		})
	}
}

func (r *reader) followWithPasswords(b *server.Server, apis []string) {
	flagOf := map[string]string{"v2": "", "v3": "--v3 "}
	reads := func(want bool, login string) {
		r.Helper()
		for _, api := range apis {
			_, said, err := clitest.Try(r.T, b.Endpoint, flagOf[api]+login+" get /prod/db/url")
			if (err == nil) != want {
				r.Errorf("%q should read in %s: %t (%s)", login, api, want, said)
			}
		}
	}
	for _, api := range apis {
		r.run("security-" + api)
	}
	reads(true, "-u dba:dba-secret")
	reads(false, "")

	for _, step := range manual.Session(r, "security-change") {
		_, condition, isConditional := strings.Cut(step.Command, "# if ")
		if !isConditional || slices.Contains(apis, condition[:2]) {
			r.follow(step)
		}
	}
	reads(false, "-u dba:dba-secret")

	for _, step := range manual.Session(r, "security-now") {
		r.try("b", "pando auth import access.yaml")
		reads(true, "-u dba2:new-secret")
		for _, api := range slices.Backward(slices.Sorted(slices.Values(apis))) {
			r.try("b", strings.NewReplacer("pando ", "pando "+flagOf[api], "dba", "dba2").Replace(step.Command))
		}
		reads(false, "-u dba2:new-secret")
	}
	for _, api := range apis {
		r.try("b", "pando "+flagOf[api]+"auth disable")
	}
	reads(true, "")
}
