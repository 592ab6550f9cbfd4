package httpapi

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"time"

	"pando/auth"
	"pando/internal/guard/access"
	"pando/store"
)

const (
	usersRoute  = "/v2/auth/users"
	rolesRoute  = "/v2/auth/roles"
	enableRoute = "/v2/auth/enable"
)

// notCapable is told until the cluster has agreed on a version: only then it is known that all members check credentials.
const notCapable = "Not capable of accessing auth feature during rolling upgrades."

var (
	onlyGet       = only(http.MethodGet)
	recordMethods = only(http.MethodGet, http.MethodPut, http.MethodDelete)
)

// capable is the first precheck below /v2/auth: docs/dev/spec/cluster.md, section 9.1.
func (h *handler) capable(w http.ResponseWriter, r *http.Request) bool {
	if h.sendsElsewhere() { // a member that has not caught up may only lack the version
		if err := h.awaitState(w, r); err != nil {
			h.failMessage(w, r, err)
			return false
		}
	}
	ok := h.server.View().ClusterVersion() != ""
	if !ok {
		writeMessage(w, http.StatusInternalServerError, notCapable)
	}
	return ok
}

// recordsPatience is how long a change of users or roles waits for the member to catch up.
const recordsPatience = 2 * time.Second

// catchUpWithRecords lets a change of users or roles see those that another member has acknowledged.
// Without a quorum it is judged by what this member knows, as in etcd 2.3.
func (h *handler) catchUpWithRecords(r *http.Request) {
	if h.server.Leader() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(detachedContext(r), recordsPatience)
	defer cancel()
	_ = h.server.ReadBarrier(ctx)
}

// orMessage answers with the error that serve returns, if any.
func (h *handler) orMessage(serve func(w http.ResponseWriter, r *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			h.failMessage(w, r, err)
		}
	}
}

// serveEnable says whether requests need credentials, which anybody may ask, and changes it.
func (h *handler) serveEnable(w http.ResponseWriter, r *http.Request) error {
	if err := h.server.WaitReady(detachedContext(r)); err != nil {
		return err
	}
	h.setAuthHeaders(w)
	switch r.Method {
	case http.MethodPut:
		return h.Auth.Enable(access.Require(detachedContext(r), h.Auth.CanEnable), clientOf(r))
	case http.MethodDelete:
		return h.Auth.Disable(detachedContext(r), clientOf(r))
	}
	v := h.server.View()
	v.CountAuthLookup()
	writeJSON(w, http.StatusOK, struct {
		Enabled bool `json:"enabled"`
	}{v.AuthEnabled()})
	return nil
}

// serveUsers serves the list of users and each of them.
func (h *handler) serveUsers(w http.ResponseWriter, r *http.Request) error {
	h.setAuthHeaders(w)
	name := recordName(r, usersRoute)
	switch {
	case name == "":
		h.listUsers(w)
		return nil
	case r.Method == http.MethodPut:
		return h.putUser(w, r, name)
	case r.Method == http.MethodDelete:
		ctx := access.Require(detachedContext(r), func() error { return h.Auth.CanDeleteUser(name) })
		return h.Auth.DeleteUser(ctx, clientOf(r), name)
	}
	return h.getUser(w, r, name)
}

// serveRoles serves the list of roles and each of them.
func (h *handler) serveRoles(w http.ResponseWriter, r *http.Request) error {
	h.setAuthHeaders(w)
	name := recordName(r, rolesRoute)
	switch {
	case name == "":
		writeJSON(w, http.StatusOK, struct {
			Roles []auth.Role `json:"roles"`
		}{h.Auth.Roles(h.server.View())})
		return nil
	case r.Method == http.MethodPut:
		return h.putRole(w, r, name)
	case r.Method == http.MethodDelete:
		return h.Auth.DeleteRole(detachedContext(r), clientOf(r), name)
	}
	role, err := h.Auth.Role(h.server.View(), name)
	if err == nil {
		writeJSON(w, http.StatusOK, role)
	}
	return err
}

// recordName is the user or role that a clean path below route names, "" for the list of them.
func recordName(r *http.Request, route string) string {
	return strings.Trim(strings.TrimPrefix(r.URL.Path, route), "/")
}

// records is the precheck of path and method below route.
func records(route string) precheck {
	return func(w http.ResponseWriter, r *http.Request) bool {
		switch name := recordName(r, route); {
		case strings.Contains(name, "/"):
			writeMessage(w, http.StatusBadRequest, "Invalid path")
			return false
		case name == "":
			return onlyGet(w, r)
		}
		return recordMethods(w, r)
	}
}

func (h *handler) setAuthHeaders(w http.ResponseWriter) {
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	w.Header()["Content-Type"] = typeJSON
}

// userDocument is a user as it is shown.
type userDocument struct {
	User  string      `json:"user"`
	Roles []auth.Role `json:"roles,omitempty"`
}

// userDocument shows a user with the roles that exist. The error tells of the first one that does not.
func (h *handler) userDocument(v *store.View, u auth.User) (shown userDocument, missing error) {
	shown.User = u.User
	for _, name := range u.Roles {
		role, err := h.Auth.Role(v, name)
		if err == nil {
			shown.Roles = append(shown.Roles, role)
		} else if missing == nil {
			missing = err
		}
	}
	return shown, missing
}

// listUsers leaves out roles that do not exist.
func (h *handler) listUsers(w http.ResponseWriter) {
	v := h.server.View()
	var list []userDocument // null if there is none
	for _, u := range h.Auth.Users(v) {
		shown, _ := h.userDocument(v, u)
		list = append(list, shown)
	}
	writeJSON(w, http.StatusOK, struct {
		Users []userDocument `json:"users"`
	}{list})
}

// getUser shows one user. With ?roles=names, which the reference does not know, these are the names of the roles, whether they
// exist or not; without it, a user with a role that does not exist is not shown.
func (h *handler) getUser(w http.ResponseWriter, r *http.Request, name string) error {
	v := h.server.View()
	u, err := h.Auth.User(v, name)
	if err != nil {
		return err
	}
	if r.URL.Query().Get("roles") == "names" {
		writeJSON(w, http.StatusOK, auth.User{User: u.User, Roles: u.Roles})
		return nil
	}
	shown, err := h.userDocument(v, u)
	if err == nil {
		writeJSON(w, http.StatusOK, shown)
	}
	return err
}

func (h *handler) putUser(w http.ResponseWriter, r *http.Request, name string) error {
	var in auth.User
	if err := readDocument(w, r, &in); err != nil {
		return err
	}
	if in.User != name {
		return &auth.Error{Status: http.StatusBadRequest, Message: "User JSON name does not match the name in the URL"}
	}
	out, created, err := h.Auth.PutUser(detachedContext(r), clientOf(r), in)
	if err == nil {
		writeJSON(w, statusIf(created), out)
	}
	return err
}

func (h *handler) putRole(w http.ResponseWriter, r *http.Request, name string) error {
	var in auth.Role
	if err := readDocument(w, r, &in); err != nil {
		return err
	}
	if in.Role != name {
		return &auth.Error{Status: http.StatusBadRequest, Message: "Role JSON name does not match the name in the URL"}
	}
	out, created, err := h.Auth.PutRole(detachedContext(r), clientOf(r), in)
	if err == nil {
		writeJSON(w, statusIf(created), out)
	}
	return err
}

// readDocument reads a body, of whatever content type. What follows the first document in it does not count.
func readDocument[T any](w http.ResponseWriter, r *http.Request, into *T) error {
	text, err := smallBody(w, r)
	if err == errTooLong {
		return &auth.Error{Status: http.StatusRequestEntityTooLarge, Message: causeTooLarge}
	}
	if err == nil {
		err = decodeFirstJSON(bytes.NewReader(text), into)
	}
	if err != nil {
		return &auth.Error{Status: http.StatusBadRequest, Message: "Invalid JSON in request body."}
	}
	return nil
}

func statusIf(created bool) int {
	if created {
		return http.StatusCreated
	}
	return http.StatusOK
}
