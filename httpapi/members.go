package httpapi

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"pando/internal/ports/ability"
	"pando/store"
	"pando/urls"
)

const membersRoute = "/v2/members"

// The list of allowed methods of /v2/members is the reference's, with GET first and PUT last.
var membersMethods = only(http.MethodGet, http.MethodPost, http.MethodDelete, http.MethodPut)

// clientMember is a member as the client port shows it: docs/dev/spec/cluster.md, section 2.
type clientMember struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
	Role       string   `json:"role,omitempty"` // in the list: see Roles
	Site       string   `json:"site,omitempty"`
}

// Roles is implemented by a Server that can have members without a vote.
type Roles interface {
	// MemberRole is "replica" or "standby" for a member that does not vote, and otherwise "". It is
	// also "" for one that is about to vote, as etcd 2.3 shows every new member.
	MemberRole(id uint64) string
}

func newClientMember(m store.Member) clientMember {
	return clientMember{
		ID: hexID(m.ID), Name: m.Name, PeerURLs: listed(m.PeerURLs), ClientURLs: listed(m.ClientURLs), Site: m.Site,
	}
}

// listed makes no URLs an empty list instead of null.
func listed(urls []string) []string {
	if urls == nil {
		return []string{}
	}
	return urls
}

// MemberError is a refused change of the membership, as the client gets to see it.
type MemberError struct {
	Status  int
	Message string
}

// Error is the message.
func (e *MemberError) Error() string { return e.Message }

// NoSuchMember is the answer about an ID that nobody has.
func NoSuchMember(id string) *MemberError {
	return &MemberError{http.StatusNotFound, "No such member: " + id}
}

// countChange counts the lookup that etcd makes before a change of members. It refuses nothing.
func (h *handler) countChange(_ http.ResponseWriter, r *http.Request) bool {
	if r.Method == http.MethodPost || !isRead(r) && strings.TrimSuffix(r.URL.Path, "/") != membersRoute {
		h.server.View().CountAuthLookup()
	}
	return true
}

// serveMembers tells anybody who the members are, and changes them.
func (h *handler) serveMembers(w http.ResponseWriter, r *http.Request) error {
	rest := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, membersRoute), "/")
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	switch {
	case r.Method == http.MethodGet:
		if err := h.awaitMemberList(w, r); err != nil {
			return err
		}
		h.getMembers(w, rest)
	case r.Method == http.MethodPost:
		return h.addMember(w, r)
	case rest == "":
		notAllowed(w, nil)
	default:
		return h.changeMember(w, r, rest)
	}
	return nil
}

func (h *handler) getMembers(w http.ResponseWriter, rest string) {
	members := h.server.View().Members()
	if lister, ok := h.server.(ability.MemberLister[store.Member]); ok {
		members = lister.ListedMembers()
	}
	switch rest {
	case "":
		list := make([]clientMember, 0, len(members))
		for _, m := range members {
			shown := newClientMember(m)
			if roles, ok := h.server.(Roles); ok {
				shown.Role = roles.MemberRole(m.ID)
			}
			list = append(list, shown)
		}
		writeJSON(w, http.StatusOK, struct {
			Members []clientMember `json:"members"`
		}{list})
	case "leader":
		leader := h.server.Leader()
		i := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == leader })
		if leader == 0 || i < 0 {
			writeMessage(w, http.StatusServiceUnavailable, "During election")
			return
		}
		writeJSON(w, http.StatusOK, newClientMember(members[i]))
	default:
		writeMessage(w, http.StatusNotFound, "Not found")
	}
}

// serveMachines lists the client URLs of all members: docs/dev/spec/cluster.md, section 3. A member that
// cannot serve puts the leader last, because python-etcd fails over to the last URL. Otherwise that client
// could alternate between two such members for ever.
func (h *handler) serveMachines(w http.ResponseWriter, r *http.Request) {
	if err := h.awaitMemberList(w, r); err != nil {
		h.failMessage(w, r, err)
		return
	}
	var urls, last []string
	for _, m := range h.server.View().Members() {
		if h.recommends(m.ID) {
			last = append(last, m.ClientURLs...)
		} else {
			urls = append(urls, m.ClientURLs...)
		}
	}
	slices.Sort(urls)
	w.Header()["Content-Type"] = typeText
	_, _ = io.WriteString(w, strings.Join(append(urls, last...), ", "))
}

// addMember answers a POST, on whatever path below the collection.
func (h *handler) addMember(w http.ResponseWriter, r *http.Request) error {
	urls, err := peerURLsOf(w, r)
	if err != nil {
		return err
	}
	m, err := h.server.AddMember(detachedContext(r), urls)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusCreated, newClientMember(m))
	return nil
}

// changeMember answers a PUT or DELETE of one member.
func (h *handler) changeMember(w http.ResponseWriter, r *http.Request, text string) error {
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return NoSuchMember(text)
	}
	if r.Method == http.MethodDelete {
		err = h.server.RemoveMember(detachedContext(r), id)
	} else {
		var urls []string
		if urls, err = peerURLsOf(w, r); err == nil {
			err = h.server.UpdateMember(detachedContext(r), id, urls)
		}
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// peerURLsOf reads the body of a change: JSON with a list of peer URLs, in which nothing else counts.
func peerURLsOf(w http.ResponseWriter, r *http.Request) ([]string, error) {
	if !maySendJSON(r) {
		return nil, badContentType(r)
	}
	text, err := smallBody(w, r)
	if err != nil {
		status := http.StatusBadRequest
		if err == errTooLong {
			status = http.StatusRequestEntityTooLarge
		}
		return nil, &MemberError{status, err.Error()}
	}
	var body struct {
		PeerURLs []string `json:"peerURLs"`
	}
	if err := decodeJSON(text, &body); err != nil {
		if mediaType(r) != "application/json" {
			return nil, badContentType(r)
		}
		return nil, &MemberError{http.StatusBadRequest, err.Error()}
	}
	all, err := urls.Place{}.ParseList(body.PeerURLs)
	if err != nil {
		return nil, &MemberError{http.StatusBadRequest, err.Error()}
	}
	return all, nil
}

// maySendJSON reports whether the body of a change may be JSON. `curl -d` calls JSON a form, too. A page in a browser, which
// names its Origin, may not: it could send a form to a server that never allowed it to (CORS).
func maySendJSON(r *http.Request) bool {
	switch mediaType(r) {
	case "application/json":
		return true
	case formType:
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

func badContentType(r *http.Request) *MemberError {
	return &MemberError{http.StatusUnsupportedMediaType, "Bad Content-Type " + r.Header.Get("Content-Type") + ", accept application/json"}
}
