//go:build long

package verdicts

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"pando/client"
	"pando/test/harness/certs"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestWithStubs(t *testing.T) {
	for name, m := range moves {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			settings := []string{"--name", "m0", "--data-dir", dir, "--listen-peer-urls", m.stubPeerURL()}
			if m.peerTLS != nil {
				settings = append(settings, m.peerTLS(t)...)
			}
			m.judge(t, startStubs(t, m), settings)
			if written, _ := os.ReadDir(dir); len(written) > 0 {
				t.Errorf("the command has written %v", written)
			}
		})
	}
}

func TestCheckSaysWhatItCouldNotCheck(t *testing.T) {
	check := "migrate check --timeout 30s --endpoints " + startStubs(t, move{etcd: "3.4"})
	clitest.Says(t, 0, strings.Fields(check), "can move live", "Not checked", "the data directory", "the settings")
	elsewhere := " -- --listen-peer-urls https://localhost:2380 --peer-cert-file /none/cert --peer-key-file /none/key"
	clitest.Says(t, 0, strings.Fields(check+elsewhere), "can move live", "the certificates: --peer-cert-file /none/cert")
}

// The guide's steps begin beside the running etcd, so the check must not advise a stop.
func TestCheckNamesTheSectionOfTheGuide(t *testing.T) {
	guide := string(must.Read(t, "../../../docs/migration.md"))
	for section, m := range map[string]move{
		"Replace a single server": {etcd: "3.4", single: true},
		"Move a running cluster":  {etcd: "3.4"},
		"A stopped move":          {etcd: "3.6"},
	} {
		clitest.Says(t, 0, clitest.At(startStubs(t, m), "migrate check"), `as "`+section+`" in migration.md shows`)
		if !strings.Contains(guide, "# "+section+"\n") {
			t.Errorf("the guide has no section %q", section)
		}
	}
}

func TestOnlyAMembersVariablesCountAsItsSettings(t *testing.T) {
	check := clitest.At(startStubs(t, move{etcd: "3.4"}), "migrate check")
	for variable, want := range map[string]bool{
		"ETCD_NAME=m0": true, "ETCD_NAME=": false, "ETCD_VER=v3.4.0": false, "ETCD_VERSION=3.4.0": false,
	} {
		cmd := exec.Command(server.Build(t), check...)
		cmd.Env = []string{variable}
		out := must.Output(t, cmd)
		if checked := !strings.Contains(out, "the settings and certificates"); checked != want {
			t.Errorf("with %s, the settings count as checked: %t\n%s", variable, checked, out)
		}
	}
}

func TestMemberThatTrustsOnlyTheCAsOfOthers(t *testing.T) {
	check := "migrate check --timeout 30s --endpoints " + startStubs(t, moves["a usual certificate"]) +
		" -- --name m0 --listen-peer-urls https://localhost:2380"
	with := func(leaf certs.Odd) []string {
		others := []string{"--peer-trusted-ca-file", certs.NewAuthority(t, "others").File}
		return slices.Concat(strings.Fields(check), signed("", leaf)(t), others)
	}
	clitest.Says(t, 0, with(certs.Odd{Extensions: localhost}), "can move live", "the peer certificate's chain")
	clitest.Says(t, 1, with(certs.Odd{Extensions: localhost, Digest: "sha1"}), "Pando refuses")
	clitest.Says(t, 1, with(certs.Odd{}), "Pando refuses")
}

func TestPeerCertificateForServersOnly(t *testing.T) {
	m := move{etcd: "3.3", peerTLS: signed("", certs.Odd{Extensions: localhost + "\nextendedKeyUsage=serverAuth"})}
	check := clitest.At(startStubs(t, m), "migrate check -- --name m0 --listen-peer-urls "+m.stubPeerURL())
	check = append(check, m.peerTLS(t)...)
	clitest.Says(t, 1, check, "Pando refuses", "key usage")
	clitest.Says(t, 0, append(check, "--peer-client-cert-auth=false"), "can move live")
	caAlone := slices.DeleteFunc(check, func(word string) bool { return word == "--peer-client-cert-auth" })
	clitest.Says(t, 1, caAlone, "key usage", "Set --peer-client-cert-auth=true")
}

// The server does not refuse, because a stopped move from etcd 3.3 has no limits.
func TestFinishNamesAMemberThatHasNotMoved(t *testing.T) {
	endpoint := startStubs(t, moves["etcd in a stopped move"])
	clitest.Says(t, 0, clitest.At(endpoint, "migrate finish"), "m2 runs an etcd that is kept out", "Do not continue")
}

// Without keys, a member whose v2 API is off loses nothing. Any other failure may hide a difference.
func TestStatusApprovesOnlyWhatItHasCompared(t *testing.T) {
	respond := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Etcd-Index", "9")
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}
	}
	empty := respond(http.StatusOK, `{"action":"get","node":{"dir":true}}`)
	denied := respond(http.StatusUnauthorized, `{"errorCode":110,"message":"The request requires user authentication"}`)
	hangs := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for name, c := range map[string]struct {
		pando, etcd http.HandlerFunc
		flags, says string
		exit        int
	}{
		"v2 is off everywhere": {http.NotFound, http.NotFound, "", "can be exchanged", 0},
		"no v2 keys":           {http.NotFound, empty, "", "can be exchanged", 0},
		"no rights":            {denied, denied, "", "--username root", 4},
		"no time":              {empty, hangs, " --total-timeout 2s", "", 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			endpoint := startWrappedStubs(t, move{etcd: "3.4", pandos: 1}, func(s *stub) http.Handler {
				mux := http.NewServeMux()
				mux.Handle("/", s.routes())
				mux.Handle("/v2/keys/", []http.HandlerFunc{c.pando, c.etcd, c.etcd}[s.number])
				return mux
			})
			clitest.Says(t, c.exit, clitest.At(endpoint, "migrate status"+c.flags), c.says)
		})
	}
}

func (m move) stubPeerURL() string { return server.Scheme(m.peerTLS != nil) + "localhost:2380" }

// stub responds on a client port as one member of a cluster in that state does. Its ID is its number plus 1.
type stub struct {
	pb.UnimplementedAuthServer
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	move
	number  int
	members []client.Member
}

// startStubs returns the endpoint of m0.
func startStubs(t *testing.T, m move) string {
	return startWrappedStubs(t, m, func(s *stub) http.Handler { return s.routes() })
}

// startWrappedStubs is startStubs for a test that chooses the handler at each member's advertised URL.
func startWrappedStubs(t *testing.T, m move, handlerOf func(*stub) http.Handler) string {
	var ports []*httptest.Server
	var members []client.Member
	for i := range m.size() {
		ports = append(ports, httptest.NewUnstartedServer(nil))
		members = append(members, client.Member{
			ID: fmt.Sprint(i + 1), Name: fmt.Sprint("m", i), ClientURLs: []string{"http://" + ports[i].Listener.Addr().String()},
		})
	}
	if m.fault == neverStarted {
		members = append(members, client.Member{ID: "4"})
	}
	for i, port := range ports {
		t.Cleanup(port.Close)
		s := &stub{move: m, number: i, members: members}
		port.Config.Handler, port.Config.Protocols = handlerOf(s), new(http.Protocols)
		port.Config.Protocols.SetHTTP1(true)
		port.Config.Protocols.SetUnencryptedHTTP2(true)
		if !s.has(frozen) {
			port.Start()
		}
	}
	return ports[0].URL
}

func (s *stub) has(f fault) bool { return s.fault == f && s.number == len(s.members)-1 }

func (s *stub) version() string { return s.etcd + ".21" }

func (s *stub) routes() http.Handler {
	if s.has(down) { // a closed port might go to another test's stub
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	}
	rpc := grpc.NewServer()
	pb.RegisterAuthServer(rpc, s)
	pb.RegisterClusterServer(rpc, s)
	pb.RegisterKVServer(rpc, s)
	pb.RegisterMaintenanceServer(rpc, s)
	mux := http.NewServeMux()
	mux.Handle("POST /", rpc)
	type object = map[string]any
	alarmed := s.fault == alarm && s.etcd != "3.2"
	key := object{"key": "/k", "value": fmt.Sprint(s.has(otherV2Keys)), "modifiedIndex": 5}
	for path, body := range map[string]any{
		"/version":       object{"etcdserver": s.version(), "etcdcluster": s.etcd + ".0"},
		"/health":        object{"health": fmt.Sprint(!alarmed && !s.has(behind))},
		"/v2/members":    object{"members": s.members},
		"/v2/stats/self": object{"id": s.members[s.number].ID},
		"/v2/keys/":      object{"action": "get", "node": object{"dir": true, "nodes": []object{key}}},
		"/v2/migration":  s.migration(),
	} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Etcd-Cluster-Id", "c")
			w.Header().Set("X-Etcd-Index", "9")
			_ = json.NewEncoder(w).Encode(body) // the command reports a broken response
		})
	}
	if s.fault == v2Off && s.members[s.number].Name == s.member {
		mux.HandleFunc("GET /v2/keys/{key}", http.NotFound)
	}
	mux.HandleFunc("DELETE /v2/migration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(s.migration())
	})
	return mux
}

func (s *stub) migration() client.Migration {
	state := client.Migration{BesideEtcd: !s.stopped && !s.finished, ClusterVersion: s.etcd + ".0"}
	for i, m := range s.members {
		seen := client.MigrationMember{ID: m.ID, Name: m.Name, Program: "etcd", Version: s.version(), Leader: i == 0}
		if i < s.pandos {
			seen.Program, seen.Version = "pando", "1.10.0"
		}
		state.Members = append(state.Members, seen)
	}
	switch s.fault {
	case down, frozen, neverStarted:
		last := &state.Members[len(s.members)-1]
		last.Program, last.Version = "", ""
	}
	if s.fault == otherV3Keys || s.pandos == s.size() { // the list outlasts the last etcd
		state.Hashes.Differing = []string{"3 (m2)"}
	}
	return state
}

func (s *stub) Authenticate(context.Context, *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if s.fault == passwords {
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	return nil, rpctypes.ErrGRPCAuthNotEnabled
}

func (s *stub) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	list := &pb.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: 0xc, MemberId: uint64(s.number + 1)}}
	for i, m := range s.members {
		list.Members = append(list.Members, &pb.Member{
			ID: uint64(i + 1), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: []string{s.stubPeerURL()},
		})
	}
	return list, nil
}

func (s *stub) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{}, nil
}

func (s *stub) Alarm(context.Context, *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if s.fault != alarm {
		return &pb.AlarmResponse{}, nil
	}
	return &pb.AlarmResponse{Alarms: []*pb.AlarmMember{{MemberID: 3, Alarm: pb.AlarmType_NOSPACE}}}, nil
}
