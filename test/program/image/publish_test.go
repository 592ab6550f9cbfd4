//go:build long

package image

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"pando/config"
	"pando/test/harness/certs"
	sh "pando/test/harness/containers"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// datedCheckout copies the source into a new repository, and ends the release there as CONTRIBUTING.md
// says. It returns the start of a script that runs in that repository, and trusts ca.
func datedCheckout(t *testing.T, ca *certs.Authority) string {
	dir := t.TempDir()
	sh.Must(t, "tar -c --exclude={.git,./bin,./dist,./test} . | tar -x --no-same-owner -C "+dir)
	enter := fmt.Sprintf("cd %s; export SSL_CERT_FILE=%s TAG=v%s GIT_CONFIG_GLOBAL=/dev/null XDG_CONFIG_HOME=%s; ",
		dir, ca.File, config.Version, t.TempDir())
	const commit = "git add .; git -c user.name=test -c user.email=test@example.com commit -qm change; "
	tested := sh.Must(t, enter+"git init -q; "+commit+"git rev-parse --short HEAD")
	changelog := fmt.Sprintf("## %s - 2027-02-03\n\nThis release is commit `%s`.\n"+
		"See [a page](docs/api.md#watch) and\n[a site](https://example.com/).\n\n- One\n  item.\n- Two.\n\n## 1.0.0 - 2026-12-21\n\nOld.\n",
		config.Version, tested)
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "CHANGELOG.md"), []byte(changelog), 0o644))
	sh.Must(t, enter+commit)
	return enter
}

// startRegistry starts a registry with TLS, which knows the user "user" with the password "secret".
func startRegistry(t *testing.T, ca *certs.Authority) (address string) {
	dir, pair := t.TempDir(), ca.Sign(t, certs.Leaf{Name: "registry"})
	address = server.FreeAddr(t)
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	settings := fmt.Sprintf(`version: 0.1
storage: {filesystem: {rootdirectory: %[1]s/data}}
auth: {htpasswd: {realm: test, path: %[1]s/users}}
http: {addr: %q, tls: {certificate: %s, key: %s}}
`, dir, address, pair.Cert, pair.Key)
	must.Succeed(t, err,
		os.WriteFile(dir+"/users", []byte("user:"+string(hash)), 0o600),
		os.WriteFile(dir+"/config.yml", []byte(settings), 0o600))
	registry := exec.Command("docker-registry", "serve", dir+"/config.yml")
	must.Succeed(t, registry.Start())
	t.Cleanup(func() {
		registry.Process.Kill()
		registry.Wait()
	})
	sh.Await(t, "curl -fsS -u user:secret --cacert "+ca.File+" https://"+address+"/v2/")
	return address
}

func TestPublishToARegistry(t *testing.T) {
	need.Test(t, need.Program("buildah", "docker-registry", "git"), need.Kubernetes("helm"))
	ca := certs.NewAuthority(t, "ca")
	enter, address := datedCheckout(t, ca), startRegistry(t, ca)
	image := address + "/owner/pando"
	publish := enter + "IMAGE=" + address + "/Owner/Pando REGISTRY_USER=user " +
		`make publish-registry IMAGE_FLAGS="$(cat ` + sh.Scratch() + `/build-flags)" `
	sh.Fails(t, publish+"REGISTRY_PASSWORD=secret TAG=v0.0.1", "cannot publish")
	sh.Fails(t, publish+"REGISTRY_PASSWORD=wrong", "invalid username/password")
	if got := sh.Must(t, enter+"curl -fsS -u user:secret --cacert "+ca.File+" https://"+address+"/v2/_catalog"); got != `{"repositories":[]}` {
		t.Fatalf("a refused release has published %s", got)
	}

	sh.Must(t, publish+"REGISTRY_PASSWORD=secret")
	digestOf := func(name string) string {
		return "sha256:" + sh.Must(t, enter+`awk '$2 == "`+name+`" { print $1 }' dist/DIGESTS`)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		pull := enter + "podman pull --quiet --creds user:secret --arch " + arch + " " + image
		id := sh.Must(t, pull+":"+config.Version)
		sh.Must(t, pull+"@"+digestOf(image), id)
		sh.Must(t, "podman image inspect "+id, `"Architecture": "`+arch+`"`, `"health"`)
		sh.Must(t, enter+"make build GOARCH="+arch+"; cmp bin/pando $(podman image mount "+id+")/pando")
		if arch == runtime.GOARCH {
			sh.Must(t, "podman run --rm "+id+" version", config.Version)
		}
	}

	chart := "oci://" + image + "/charts/pando --version " + config.Version + " --username user --password secret"
	sh.Must(t, enter+"helm template pando "+chart+" 2>&1", digestOf(image+"/charts/pando"), "image: "+image+":"+config.Version)
}

// github is the part of GitHub's API that `gh release create` uses. It records each change.
type github struct {
	mu      sync.Mutex
	changes []string
	notes   string
}

func (g *github) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	const releases = "/api/v3/repos/owner/pando/releases"
	body, _ := io.ReadAll(r.Body)
	var release struct {
		Tag   string `json:"tag_name"`
		Body  string
		Draft bool
	}
	json.Unmarshal(body, &release) // an upload is not JSON
	switch r.Method + " " + r.URL.Path {
	case "POST /api/graphql":
		io.WriteString(w, `{"data": {"repository": {"ref": {"id": "the tag exists"}}}}`)
		return
	case "POST " + releases:
		g.notes = release.Body
		g.changes = append(g.changes, fmt.Sprintf("create %s, draft %t", release.Tag, release.Draft))
	case "POST /upload":
		g.changes = append(g.changes, "upload "+r.FormValue("name"))
	case "PATCH " + releases + "/1":
		g.changes = append(g.changes, fmt.Sprintf("draft %t", release.Draft))
	default:
		http.NotFound(w, r)
		return
	}
	fmt.Fprintf(w, `{"url": "https://%[1]s%s/1", "upload_url": "https://%[1]s/upload{?name,label}"}`, r.Host, releases)
}

func TestPublishFiles(t *testing.T) {
	need.Test(t, need.Program("gh", "git"))
	ca, mock := certs.NewAuthority(t, "ca"), new(github)
	listener, err := net.Listen("tcp", "127.0.0.1:443") // gh accepts no port, and the sandbox has its own network
	must.Succeed(t, err)
	site := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mock}}
	site.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Sign(t, certs.Leaf{Name: "github"}).TLS}}
	site.StartTLS()
	defer site.Close()

	enter := datedCheckout(t, ca)
	deb, rpm := "pando_"+config.Version+"_amd64.deb", "pando-"+config.Version+"-1.x86_64.rpm"
	sh.Must(t, enter+"mkdir dist; cd dist; echo package | tee "+deb+" "+rpm+"; sha256sum * >SHA256SUMS; echo damage >"+rpm)
	publish := enter + "REPOSITORY_URL=https://127.0.0.1/owner/pando GH_ENTERPRISE_TOKEN=secret make publish-files"
	sh.Fails(t, publish, rpm+": FAILED")
	sh.Must(t, enter+"echo package >dist/"+rpm)
	sh.Must(t, publish)

	site.Close() // waits for the handlers
	want := []string{"create v" + config.Version + ", draft true", "upload SHA256SUMS", "upload " + rpm, "upload " + deb, "draft false"}
	if len(mock.changes) == len(want) {
		slices.Sort(mock.changes[1:4]) // gh uploads in parallel
	}
	if !slices.Equal(mock.changes, want) {
		t.Errorf("gh made the changes %q, want %q", mock.changes, want)
	}
	end := "See [a page](https://127.0.0.1/owner/pando/blob/v" + config.Version + "/docs/api.md#watch) and [a site](https://example.com/).\n" +
		"\n- One item.\n- Two.\n"
	if !strings.HasSuffix(mock.notes, end) {
		t.Errorf("the release's text is %q", mock.notes)
	}
}
