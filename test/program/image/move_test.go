//go:build long

package image

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/test/harness/certs"
	sh "pando/test/harness/containers"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// docker lets the manual's commands run with podman.
const docker = `docker() { if [ $1 = compose ]; then docker-compose "${@:2}"; else podman "$@"; fi; }; `

// published has the client URLs of testdata/etcd.yml.
var published = []string{"http://127.0.0.1:12379", "http://127.0.0.1:22379", "http://127.0.0.1:32379"}

func TestThreeMembersMoveAndGoBack(t *testing.T) {
	importEtcd(t)
	dir := t.TempDir()
	sh.Must(t, "cp test/program/image/testdata/etcd.yml "+dir+"; podman tag "+sh.Image+" docker.io/library/pando")
	t.Chdir(dir)
	// Each edit of the Compose file is a file of its own.
	t.Setenv("COMPOSE_FILE", "etcd.yml:volume.yml:etcd1.yml:etcd2.yml:etcd3.yml")
	edit := func(name, text string) { must.Succeed(t, os.WriteFile(name+".yml", []byte(text), 0o600)) }
	const unchanged = "services: {etcd1: {}}"
	members := []string{"etcd1", "etcd2", "etcd3"}
	for _, name := range append(members, "volume") {
		edit(name, unchanged)
	}
	serveCompose(t)
	sh.Must(t, up)
	var w writes
	server.Repeat(t, 100*time.Millisecond, w.add)
	w.check(t)

	shell := docker + manual.Block(t, "container-client")
	sh.Await(t, shell+manual.Block(t, "container-check"), "can move live")
	for _, name := range members {
		block := func(title string) string { return strings.ReplaceAll(manual.Block(t, title), "etcd1", name) }
		if name == "etcd3" {
			sh.Must(t, docker+block("container-copy"))
			edit("volume", `services: {etcd3: {volumes: ["./etcd3-data:/var/lib/etcd/etcd3.etcd"]}}`)
		}
		edit(name, block("container-service"))
		// DNS may lack a new container for a moment. The last command then advises running it again.
		sh.Must(t, shell+strings.TrimSpace(block("container-replace"))+" || [ $? = 4 ]", "pando 1.")
		sh.Await(t, shell+"podman exec "+name+` pando migrate status "${client[@]}"`, "pando 1.")
		awaitHealthy(t, name)
		sh.Await(t, "podman exec "+name+" etcdctl endpoint health")
		w.check(t)
	}
	for _, name := range members {
		edit(name, unchanged)
		sh.Must(t, up+"--no-deps "+name+"; podman inspect --format '{{.ImageName}}' "+name, "localhost/etcd")
		w.check(t)
	}
	for _, text := range []string{manual.Block(t, "container-service"), unchanged} { // a stopped move, and back
		for _, name := range members {
			edit(name, strings.ReplaceAll(text, "etcd1", name))
		}
		sh.Must(t, "docker-compose stop; "+up)
		w.check(t)
	}
	t.Logf("%d writes were acknowledged", len(w.acknowledged()))
}

// The members have mutual TLS in their flags, and advertise 0.0.0.0.
func TestMoveWithTLSInFlags(t *testing.T) {
	importEtcd(t)
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "member", Hosts: []string{"etcd1", "etcd2", "etcd3"}})
	compose := regexp.MustCompile(` -advertise-client-urls .*`).ReplaceAllString(string(must.Read(t, "test/program/image/testdata/etcd.yml")),
		" -advertise-client-urls https://0.0.0.0:2379 -listen-client-urls https://0.0.0.0:2379"+
			" -cert-file /tls/cert -key-file /tls/key -trusted-ca-file /tls/ca -client-cert-auth")
	t.Chdir(t.TempDir())
	t.Setenv("COMPOSE_FILE", "etcd.yml:tls.yml")
	certs.Write(t, "etcd.yml", []byte(strings.Replace(compose, "ETCD_LISTEN_CLIENT_URLS", "#", 1)))
	certs.Write(t, "tls.yml", []byte(`services:
  etcd1: {volumes: ["./tls:/tls", "./1:/var/lib/etcd"]}
  etcd2: {volumes: ["./tls:/tls", "./2:/var/lib/etcd"]}
  etcd3: {volumes: ["./tls:/tls"]}`))
	certs.Write(t, "moved.yml", []byte(manual.Block(t, "container-service")))
	sh.Must(t, fmt.Sprintf("mkdir 1 2 tls; cd tls; cp %s ca; cp %s cert; cp %s key", ca.File, pair.Cert, pair.Key))
	serveCompose(t)
	sh.Must(t, "podman tag "+sh.Image+" docker.io/library/pando; "+up)

	secure := strings.NewReplacer("http:", "https:", ")", " --ca-file /tls/ca --cert-file /tls/cert --key-file /tls/key --timeout 20s)")
	shell := docker + secure.Replace(manual.Block(t, "container-client"))
	if out := sh.Await(t, shell+manual.Block(t, "container-check"), "can move live"); strings.Contains(out, "Not checked") {
		t.Error(out)
	}
	t.Setenv("COMPOSE_FILE", "etcd.yml:tls.yml:moved.yml")
	sh.Must(t, shell+manual.Block(t, "container-replace"), "agree on etcd1, etcd2 and etcd3", "can be exchanged")
	awaitHealthy(t, "etcd1")
	sh.Fails(t, "podman exec etcd1 pando health --listen-client-urls http://127.0.0.1:2379", "HTTPS server")
	sh.Must(t, "podman kill --signal STOP etcd1")
	sh.Fails(t, "podman exec etcd1 pando health", "not healthy")
	sh.Must(t, "podman kill --signal CONT etcd1")
}

// writes remembers the keys of both APIs whose writes were acknowledged, as responses spell them.
type writes struct {
	mu   sync.Mutex
	keys []string
}

func (w *writes) add(n int) {
	client := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	key := fmt.Sprint("/k", n)
	method, path, body := http.MethodPut, "/v2/keys"+key+"?value=1", ""
	if n%2 == 1 {
		key = base64.StdEncoding.EncodeToString([]byte(key))
		method, path, body = http.MethodPost, "/v3/kv/put", `{"key":"`+key+`"}`
	}
	if _, err := server.FetchOK(client, method, published[n%len(published)]+path, body); err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.keys = append(w.keys, `"`+key+`"`)
	}
}

func (w *writes) acknowledged() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.keys
}

// check waits for further writes, and then looks for all keys at each member.
func (w *writes) check(t *testing.T) {
	t.Helper()
	before := len(w.acknowledged())
	server.Until(t, "further writes", func() bool { return len(w.acknowledged()) > before+2*len(published) })
	for _, url := range published {
		want := w.acknowledged()
		has := sh.Await(t, "curl -fsS -m 10 "+url+"/v2/keys/?quorum=true; "+
			"curl -fsS -m 10 "+url+`/v3/kv/range -d '{"key":"AA==","range_end":"AA=="}'`)
		for _, key := range want {
			if !strings.Contains(has, key) {
				t.Fatalf("%s lacks %s, one of %d acknowledged keys", url, key, len(want))
			}
		}
	}
}
