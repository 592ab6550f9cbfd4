//go:build long

package access

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"pando/client"
	"pando/internal/cluster/start/enroll"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestAdministratorRemovesItself(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	var out []byte
	var err error
	// The member closes revoked connections once a second, which now and then cuts the response off.
	server.Until(t, "the response arrives", func() bool {
		dir := filepath.Join(t.TempDir(), "certs")
		m.Pando(t, "cert", "admin", "--out", dir)
		m.Pando(t, "user", "grant", "admin", "--roles", "root")
		m.Pando(t, "user", "grant", "admin", "--roles", "root", "--v3")
		remove := m.Command(t, "--cert-file", dir+"/admin.crt", "--key-file", dir+"/admin.key", "user", "remove", "admin")
		out, err = remove.CombinedOutput()
		server.Until(t, "the user is gone in both APIs", func() bool {
			return !strings.Contains(m.Pando(t, "user", "list")+m.Pando(t, "user", "list", "--v3"), "admin")
		})
		return !strings.Contains(string(out), client.ErrUnknownOutcome.Error())
	})
	if err != nil || string(out) != "User admin removed\n" {
		t.Errorf("user remove: %v\n%s", err, out)
	}
}

// A user who has a password gets a first certificate, while another client deletes that user.
func TestFirstCertificateRacesWithTheDeletion(t *testing.T) {
	t.Parallel()
	members := managed.Start(t, 2, "--bcrypt-cost=4")
	issuer, deleter := members[0], members[1]
	certificates := enroll.IssuerAt([]string{issuer.Endpoint}, issuer.Root(t))
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.Succeed(t, err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	must.Succeed(t, err)
	root := managed.HTTP(t, deleter.Root(t))
	send := func(method, path, body string) error {
		_, err := server.FetchOK(root, method, deleter.Endpoint+path, body)
		return err
	}

	for round := range 20 {
		name := fmt.Sprint("user", round)
		_, _, err := server.Fetch(root, http.MethodPut, deleter.Endpoint+"/v2/auth/users/"+name, `{"user":"`+name+`","password":"pw"}`)
		must.Succeed(t, err)
		must.Succeed(t, send(http.MethodPost, "/v3/auth/user/add", `{"name":"`+name+`","password":"pw"}`))

		var issued, deleted error
		var both sync.WaitGroup
		both.Go(func() {
			_, issued = certificates.Issue(t.Context(), name, enroll.CertificateRequest{PublicKey: public, TTL: 3600})
		})
		for range round / 4 { // these reads delay the deletion, so that the rounds try several orders
			must.Succeed(t, send(http.MethodGet, "/v2/keys/?quorum=true", ""))
		}
		if round%2 == 0 {
			deleted = send(http.MethodDelete, "/v2/auth/users/"+name, "")
		} else {
			deleted = send(http.MethodPost, "/v3/auth/user/delete", `{"name":"`+name+`"}`)
		}
		both.Wait()
		must.Succeed(t, deleted)
		if issued != nil {
			continue
		}

		holders, err := certificates.Holders(t.Context())
		must.Succeed(t, err)
		if !slices.ContainsFunc(holders, func(h enroll.Holder) bool { return h.Name == name && !h.Ended }) {
			continue
		}
		_, inV2 := server.FetchOK(root, http.MethodGet, issuer.Endpoint+"/v2/auth/users/"+name, "")
		_, inV3 := server.FetchOK(root, http.MethodPost, issuer.Endpoint+"/v3/auth/user/get", `{"name":"`+name+`"}`)
		if err := errors.Join(inV2, inV3); err != nil {
			t.Errorf("the certificate of %s has outlived its user: %v", name, err)
		}
	}
}
