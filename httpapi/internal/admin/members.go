package admin

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"pando/client"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/network/urls"
	"pando/store"
)

// Members serves /v2/members and /v2/machines.
type Members struct {
	Server    Member
	Gate      *gate.Gate
	ClusterID uint64
}

// Checks come before the client's rights. The methods are in the order of etcd's header Allow.
func (ms *Members) Checks() []wire.Check {
	return []wire.Check{wire.Only(http.MethodGet, http.MethodPost, http.MethodDelete, http.MethodPut), ms.countChange}
}

// Routes returns the router of /v2/members. As in etcd, the whole rest of a path is the member's ID.
func (ms *Members) Routes() chi.Router {
	needsID := func(w http.ResponseWriter, _ *http.Request) { wire.NotAllowed(w, nil) }
	router := newCollection(ms.ClusterID)
	reads := router.With(wire.Check(ms.awaitList).Then)
	reads.Get("/", ms.list)
	reads.Get("/leader", ms.leader)
	reads.Get("/*", func(w http.ResponseWriter, _ *http.Request) { wire.WriteMessage(w, http.StatusNotFound, "Not found") })
	router.Post("/*", ms.Gate.OrMessage(ms.add))
	router.Put("/", needsID)
	router.Put("/*", ms.Gate.OrMessage(ms.update))
	router.Delete("/", needsID)
	router.Delete("/*", ms.Gate.OrMessage(ms.remove))
	return router
}

// newClientMember returns a member as the client port shows it: docs/dev/spec/cluster.md, section 2.
// Only the list adds the role.
func newClientMember(m store.Member) client.Member {
	return client.Member{
		ID: wire.HexID(m.ID), Name: m.Name, PeerURLs: wire.OrEmpty(m.PeerURLs), ClientURLs: wire.OrEmpty(m.ClientURLs), Site: m.Site,
	}
}

// countChange counts the lookup that etcd makes before a change of members. It refuses nothing.
func (ms *Members) countChange(_ http.ResponseWriter, r *http.Request) bool {
	if r.Method == http.MethodPost || (!wire.IsRead(r) && chi.URLParam(r, "*") != "") {
		ms.Server.View().CountAuthLookup()
	}
	return true
}

func (ms *Members) list(w http.ResponseWriter, _ *http.Request) {
	list := []client.Member{}
	for _, m := range ms.Server.ListedMembers() {
		shown := newClientMember(m)
		shown.Role = ms.Server.MemberRole(m.ID)
		list = append(list, shown)
	}
	wire.WriteJSON(w, http.StatusOK, struct {
		Members []client.Member `json:"members"`
	}{list})
}

func (ms *Members) leader(w http.ResponseWriter, _ *http.Request) {
	members, leader := ms.Server.ListedMembers(), ms.Server.Leader()
	i := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == leader })
	if leader == 0 || i < 0 {
		wire.WriteMessage(w, http.StatusServiceUnavailable, "During election")
		return
	}
	wire.WriteJSON(w, http.StatusOK, newClientMember(members[i]))
}

// ServeMachines lists the client URLs of all members: docs/dev/spec/cluster.md, section 3. A member that
// cannot serve puts the leader last, because python-etcd fails over to the last URL. Otherwise that client
// could alternate between two such members for ever.
func (ms *Members) ServeMachines(w http.ResponseWriter, r *http.Request) {
	if !ms.awaitList(w, r) {
		return
	}
	var urls, last []string
	for _, m := range ms.Server.View().Members() {
		if ms.recommends(m.ID) {
			last = append(last, m.ClientURLs...)
		} else {
			urls = append(urls, m.ClientURLs...)
		}
	}
	slices.Sort(urls)
	w.Header()["Content-Type"] = wire.TypeText
	_, _ = io.WriteString(w, strings.Join(append(urls, last...), ", "))
}

// recommends reports whether this member cannot serve, and another member is the best choice for its clients.
func (ms *Members) recommends(id uint64) bool {
	return ms.Server.SendsElsewhere() && ms.Server.LastLeader() == id
}

// awaitList waits until the member list can lead clients to the cluster. A client that asks
// for the list before its first request learns from a header that it should use another member.
func (ms *Members) awaitList(w http.ResponseWriter, r *http.Request) bool {
	patience, _ := time.ParseDuration(r.Header.Get("X-Pando-Patience")) // 0 for most clients
	err := ms.Server.AwaitMemberList(wire.DetachedContext(r), patience)
	if ms.Server.CatchingUp() {
		w.Header().Set("X-Pando-Catching-Up", "true")
	}
	if err != nil {
		httpconn.ForceFailover(w.Header(), r) // even without a leader, any other member has a better list
		ms.Gate.FailMessage(w, r, err)
	}
	return err == nil
}

// add answers a POST, on whatever path below the collection.
func (ms *Members) add(w http.ResponseWriter, r *http.Request) error {
	urls, err := peerURLsOf(w, r)
	if err != nil {
		return err
	}
	m, err := ms.Server.AddMember(wire.DetachedContext(r), urls)
	if err != nil {
		return err
	}
	wire.WriteJSON(w, http.StatusCreated, newClientMember(m))
	return nil
}

func (ms *Members) update(w http.ResponseWriter, r *http.Request) error {
	id, err := memberIDOf(r)
	if err != nil {
		return err
	}
	urls, err := peerURLsOf(w, r)
	if err != nil {
		return err
	}
	if err := ms.Server.UpdateMember(wire.DetachedContext(r), id, urls); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (ms *Members) remove(w http.ResponseWriter, r *http.Request) error {
	id, err := memberIDOf(r)
	if err != nil {
		return err
	}
	if err := ms.Server.RemoveMember(wire.DetachedContext(r), id); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func memberIDOf(r *http.Request) (uint64, error) {
	text := chi.URLParam(r, "*")
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return 0, &wire.Failure{Status: http.StatusNotFound, Cause: "No such member: " + text}
	}
	return id, nil
}

// peerURLsOf reads the body of a change: JSON with a list of peer URLs, in which nothing else counts.
// Small bodies are read by encoding/json, so that odd documents and error messages are as in etcd.
func peerURLsOf(w http.ResponseWriter, r *http.Request) ([]string, error) {
	if !maySendJSON(r) {
		return nil, badContentType(r)
	}
	text, err := parse.WholeBody(w, r, wire.ChunkSize)
	if err != nil {
		status := http.StatusBadRequest
		if err == parse.ErrTooLong {
			status = http.StatusRequestEntityTooLarge
		}
		return nil, &wire.Failure{Status: status, Cause: err.Error()}
	}
	var body struct {
		PeerURLs []string `json:"peerURLs"`
	}
	if err := json.Unmarshal(text, &body); err != nil {
		if mediaType(r) != "application/json" {
			return nil, badContentType(r)
		}
		return nil, &wire.Failure{Status: http.StatusBadRequest, Cause: err.Error()}
	}
	all, err := urls.Place{}.ParseList(body.PeerURLs)
	if err != nil {
		return nil, &wire.Failure{Status: http.StatusBadRequest, Cause: err.Error()}
	}
	return all, nil
}

// maySendJSON reports whether the body of a change may be JSON. `curl -d` calls JSON a form, too. A page in a browser, which
// names its Origin, may not: it could send a form to a server that never allowed it to (CORS).
func maySendJSON(r *http.Request) bool {
	switch mediaType(r) {
	case "application/json":
		return true
	case parse.FormType:
		return len(r.Header["Origin"]) == 0
	}
	return false
}

// mediaType is the content type without what may be behind it, in lower case.
func mediaType(r *http.Request) string {
	given := strings.TrimSpace(r.Header.Get("Content-Type"))
	if end := strings.IndexAny(given, ";, \t"); end >= 0 {
		given = given[:end]
	}
	return strings.ToLower(given)
}

func badContentType(r *http.Request) error {
	return &wire.Failure{Status: http.StatusUnsupportedMediaType, Cause: "Bad Content-Type " + r.Header.Get("Content-Type") + ", accept application/json"}
}
