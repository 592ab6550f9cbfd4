//go:build long

package chart

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	sh "pando/test/harness/containers"
	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/server"
)

const (
	chart   = " pando packaging/helm/pando --set image.repository=localhost/pando,image.tag=test "
	upgrade = "helm upgrade --reuse-values" + chart
)

// release is the installed chart, and a client that remembers each write that was acknowledged.
type release struct {
	t           *testing.T
	scheme      string
	client      *http.Client
	stopWriting func()

	mu     sync.Mutex
	v2, v3 []string // keys, as the answers have them
}

// install returns when the pods are ready. The client writes through both APIs from then on.
func install(t *testing.T, replicas int, secure bool) *release {
	t.Helper()
	useNode(t)
	return installChart(t, chart, replicas, secure)
}

func installChart(t *testing.T, chart string, replicas int, secure bool) *release {
	t.Helper()
	r, values := &release{t: t, scheme: "http"}, fmt.Sprint("--set replicas=", replicas)
	var certificates *tls.Config
	if secure {
		sh.Must(t, manual.Block(t, "make-certificates")+manual.Block(t, "helm-tls")+
			"cp ca.pem ca.crt; cp node1.pem app.crt; cp node1-key.pem app.key")
		r.scheme, certificates, values = "https", managed.TLS(t, ".", "app"), values+",tls.secretName=pando-tls"
	}
	r.client = &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{TLSClientConfig: certificates, DisableKeepAlives: true}}
	sh.Must(t, "helm install --wait"+chart+values)

	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for i := range replicas {
		writers.Go(func() { r.keepWriting(ctx, i) })
	}
	r.stopWriting = func() { cancel(); writers.Wait() }
	t.Cleanup(r.stopWriting)
	r.awaitWhole(replicas)
	return r
}

func (r *release) url(pod, port int) string {
	return fmt.Sprintf("%s://pando-%d.pando-peers.default.svc.cluster.local:%d", r.scheme, pod, port)
}

func (r *release) send(pod int, method, path, body string) (string, error) {
	return server.FetchOK(r.client, method, r.url(pod, 2379)+path, body)
}

// keepWriting also asks a pod that is not ready: it must not acknowledge what the cluster will lack.
func (r *release) keepWriting(ctx context.Context, pod int) {
	for i := 0; wait.Sleep(ctx, 300*time.Millisecond); i++ {
		key := fmt.Sprintf("/k-%d-%d", pod, i)
		encoded := base64.StdEncoding.EncodeToString([]byte(key))
		_, failedV2 := r.send(pod, http.MethodPut, "/v2/keys"+key+"?value=1", "")
		_, failedV3 := r.send(pod, http.MethodPost, "/v3/kv/put", `{"key":"`+encoded+`"}`)
		r.mu.Lock()
		if failedV2 == nil {
			r.v2 = append(r.v2, key)
		}
		if failedV3 == nil {
			r.v3 = append(r.v3, encoded)
		}
		r.mu.Unlock()
	}
}

func (r *release) acknowledged() (v2, v3 []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.v2), slices.Clone(r.v3)
}

// awaitWhole waits until the pods are ready, are the only members, all vote, and take writes. They
// have to have all keys then. It returns the list of members.
func (r *release) awaitWhole(replicas int) string {
	r.t.Helper()
	sh.Await(r.t, fmt.Sprintf("kubectl wait --for condition=Ready pod/pando-{0..%d}", replicas-1))
	members := sh.Await(r.t, fmt.Sprintf(`kubectl exec pando-0 -- etcdctl member list | tee members
		test $(wc -l <members) = %[1]d; test $(grep -c ', started, .*false$' members) = %[1]d`, replicas))
	oldV2, oldV3 := r.acknowledged()
	server.Until(r.t, "further writes", func() bool {
		v2, v3 := r.acknowledged()
		return len(v2) > len(oldV2) && len(v3) > len(oldV3)
	})
	for pod := range replicas {
		r.holdsAll(pod)
	}
	return members
}

func (r *release) holdsAll(pod int) {
	r.t.Helper()
	want, has := slices.Concat(r.acknowledged()), ""
	server.Eventually(r.t, "linearizable reads", func() error {
		v2, failedV2 := r.send(pod, http.MethodGet, "/v2/keys/?quorum=true", "")
		v3, failedV3 := r.send(pod, http.MethodPost, "/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`)
		has = v2 + v3
		return errors.Join(failedV2, failedV3)
	})
	for _, key := range want {
		if !strings.Contains(has, `"`+key+`"`) {
			r.t.Fatalf("pando-%d lacks %s, one of %d acknowledged keys", pod, key, len(want))
		}
	}
}
