package admin

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
)

// Auth serves the users, the roles and the switch below /v2/auth.
type Auth struct {
	Server    member
	Service   *auth.Service
	Gate      *gate.Gate
	ClusterID uint64
}

// Users returns the router of /v2/auth/users.
func (a *Auth) Users() chi.Router { return a.records(a.listUsers, a.getUser, a.putUser, a.deleteUser) }

// Roles returns the router of /v2/auth/roles.
func (a *Auth) Roles() chi.Router { return a.records(a.listRoles, a.getRole, a.putRole, a.deleteRole) }

// recordHandler serves the user or the role of a name.
type recordHandler func(w http.ResponseWriter, r *http.Request, name string) error

func (a *Auth) records(list http.HandlerFunc, get, put, remove recordHandler) chi.Router {
	router := newCollection(a.ClusterID)
	router.Get("/", list)
	router.Route("/{name}", func(record chi.Router) {
		record.Get("/", a.named(get))
		record.Put("/", a.named(put))
		record.Delete("/", a.named(remove))
	})
	return router
}

// named passes the name in the path to serve. As in etcd, even an empty response has the type JSON.
func (a *Auth) named(serve recordHandler) http.HandlerFunc {
	return a.Gate.OrMessage(func(w http.ResponseWriter, r *http.Request) error {
		w.Header()["Content-Type"] = wire.TypeJSON
		return serve(w, r, chi.URLParam(r, "name"))
	})
}

// Checks come before the client's rights to Users and Roles.
func (a *Auth) Checks() []wire.Check { return []wire.Check{a.Capable, checkRecordPath} }

var (
	listMethods   = wire.Only(http.MethodGet)
	recordMethods = wire.Only(http.MethodGet, http.MethodPut, http.MethodDelete)
)

// checkRecordPath refuses a path with more than a name, and a method that does not fit the path.
func checkRecordPath(w http.ResponseWriter, r *http.Request) bool {
	switch name := strings.Trim(chi.URLParam(r, "*"), "/"); {
	case strings.Contains(name, "/"):
		wire.WriteMessage(w, http.StatusBadRequest, "Invalid path")
		return false
	case name == "":
		return listMethods(w, r)
	}
	return recordMethods(w, r)
}

// notCapable is told until the cluster has agreed on a version: only then it is known that all members check credentials.
const notCapable = "Not capable of accessing auth feature during rolling upgrades."

// Capable is the first check below /v2/auth: docs/dev/spec/cluster.md, section 9.1.
func (a *Auth) Capable(w http.ResponseWriter, r *http.Request) bool {
	if a.Gate.Server.SendsElsewhere() { // a member that has not caught up may only lack the version
		if err := a.Gate.AwaitState(w, r); err != nil {
			a.Gate.FailMessage(w, r, err)
			return false
		}
	}
	ok := a.Server.View().ClusterVersion() != ""
	if !ok {
		wire.WriteMessage(w, http.StatusInternalServerError, notCapable)
	}
	return ok
}

// ServeEnable says whether requests need credentials, which anybody may ask, and changes it.
func (a *Auth) ServeEnable(w http.ResponseWriter, r *http.Request) error {
	if err := a.Server.WaitReady(wire.DetachedContext(r)); err != nil {
		return err
	}
	setClusterID(w, a.ClusterID)
	w.Header()["Content-Type"] = wire.TypeJSON
	switch r.Method {
	case http.MethodPut:
		return a.Service.Enable(access.Require(wire.DetachedContext(r), a.Service.CanEnable), wire.ClientAddress(r))
	case http.MethodDelete:
		return a.Service.Disable(wire.DetachedContext(r), wire.ClientAddress(r))
	}
	v := a.Server.View()
	v.CountAuthLookup()
	if a.Gate.Guard.At(v).V3 { // behind a gateway, this may be all that `pando user remove` learns about v3
		w.Header().Set("X-Pando-V3-Passwords", "true")
	}
	wire.WriteJSON(w, http.StatusOK, struct {
		Enabled bool `json:"enabled"`
	}{v.AuthEnabled()})
	return nil
}

// selfDocument says who a caller is.
type selfDocument struct {
	Enabled bool        `json:"enabled"`
	User    string      `json:"user"`
	Roles   []auth.Role `json:"roles"`
}

// ServeSelf tells callers their own name and roles. While v2 has no passwords, it checks none.
func (a *Auth) ServeSelf(w http.ResponseWriter, r *http.Request) error {
	if err := a.Gate.AwaitState(w, r); err != nil {
		return err
	}
	var self selfDocument
	_, err := a.Gate.Authorize(access.WithV2Users, func(v *store.View, now access.State) (err error) {
		self = selfDocument{Enabled: now.V2}
		if now.V2 {
			self.User, self.Roles, err = a.Gate.Guard.Identify(wire.DetachedContext(r), v, gate.CredentialsOf(r))
		}
		return err
	})
	if err != nil {
		a.Gate.RecordRefusal(r, a.Gate.Count(r, ""), nil, err)
		return err
	}
	if self.Roles == nil {
		self.Roles = []auth.Role{}
	}
	setClusterID(w, a.ClusterID)
	w.Header().Set("Cache-Control", "no-store") // a cache cannot tell one certificate from another
	wire.WriteJSON(w, http.StatusOK, self)
	return nil
}

// userDocument is a user as it is shown.
type userDocument struct {
	User  string      `json:"user"`
	Roles []auth.Role `json:"roles,omitempty"`
}

// userDocument shows a user with the roles that exist. The error tells of the first one that does not.
func (a *Auth) userDocument(v *store.View, u auth.User) (shown userDocument, missing error) {
	shown.User = u.User
	for _, name := range u.Roles {
		role, err := a.Service.Role(v, name)
		if err == nil {
			shown.Roles = append(shown.Roles, role)
		} else if missing == nil {
			missing = err
		}
	}
	return shown, missing
}

// listUsers leaves out roles that do not exist.
func (a *Auth) listUsers(w http.ResponseWriter, _ *http.Request) {
	v := a.Server.View()
	var list []userDocument // null if there is none
	for _, u := range a.Service.Users(v) {
		shown, _ := a.userDocument(v, u)
		list = append(list, shown)
	}
	wire.WriteJSON(w, http.StatusOK, struct {
		Users []userDocument `json:"users"`
	}{list})
}

// getUser shows one user. With ?roles=names, which the reference does not know, these are the names of the roles, whether they
// exist or not; without it, a user with a role that does not exist is not shown.
func (a *Auth) getUser(w http.ResponseWriter, r *http.Request, name string) error {
	v := a.Server.View()
	u, err := a.Service.User(v, name)
	if err != nil {
		return err
	}
	if r.URL.Query().Get("roles") == "names" {
		wire.WriteJSON(w, http.StatusOK, auth.User{User: u.User, Roles: u.Roles})
		return nil
	}
	shown, err := a.userDocument(v, u)
	if err == nil {
		wire.WriteJSON(w, http.StatusOK, shown)
	}
	return err
}

func (a *Auth) putUser(w http.ResponseWriter, r *http.Request, name string) error {
	var in auth.User
	if err := readDocument(w, r, &in); err != nil {
		return err
	}
	if in.User != name {
		return &auth.Error{Status: http.StatusBadRequest, Message: "User JSON name does not match the name in the URL"}
	}
	out, created, err := a.Service.PutUser(wire.DetachedContext(r), wire.ClientAddress(r), in)
	if err == nil {
		wire.WriteJSON(w, statusIf(created), out)
	}
	return err
}

func (a *Auth) deleteUser(_ http.ResponseWriter, r *http.Request, name string) error {
	ctx := access.Require(wire.DetachedContext(r), func() error { return a.Service.CanDeleteUser(name) })
	return a.Service.DeleteUser(ctx, wire.ClientAddress(r), name)
}

func (a *Auth) listRoles(w http.ResponseWriter, _ *http.Request) {
	wire.WriteJSON(w, http.StatusOK, struct {
		Roles []auth.Role `json:"roles"`
	}{a.Service.Roles(a.Server.View())})
}

func (a *Auth) getRole(w http.ResponseWriter, _ *http.Request, name string) error {
	role, err := a.Service.Role(a.Server.View(), name)
	if err == nil {
		wire.WriteJSON(w, http.StatusOK, role)
	}
	return err
}

func (a *Auth) putRole(w http.ResponseWriter, r *http.Request, name string) error {
	var in auth.Role
	if err := readDocument(w, r, &in); err != nil {
		return err
	}
	if in.Role != name {
		return &auth.Error{Status: http.StatusBadRequest, Message: "Role JSON name does not match the name in the URL"}
	}
	out, created, err := a.Service.PutRole(wire.DetachedContext(r), wire.ClientAddress(r), in)
	if err == nil {
		wire.WriteJSON(w, statusIf(created), out)
	}
	return err
}

func (a *Auth) deleteRole(_ http.ResponseWriter, r *http.Request, name string) error {
	return a.Service.DeleteRole(wire.DetachedContext(r), wire.ClientAddress(r), name)
}

// readDocument reads a body, of whatever content type. What follows the first document in it does not count.
func readDocument(w http.ResponseWriter, r *http.Request, into any) error {
	text, err := parse.WholeBody(w, r, wire.ChunkSize)
	if err == parse.ErrTooLong {
		return &auth.Error{Status: http.StatusRequestEntityTooLarge, Message: err.Error()}
	}
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(text)).Decode(into)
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
