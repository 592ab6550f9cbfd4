package policy

import (
	"maps"
	"slices"
	"strings"

	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
)

// Rules are the users and roles of both APIs at one time, without passwords.
type Rules struct {
	V2 Accounts `json:"v2"`
	V3 Accounts `json:"v3"`
	// SelfManaged says that the cluster was made with --init.
	SelfManaged bool `json:"selfManaged"`
	// Holders are the users who have certificates of such a cluster.
	Holders []string `json:"holders,omitempty"`
}

// Accounts are the users and roles of one API, with hidden names and with the user root. The role root
// is left out, because its rights are fixed. Names are spelled as in a file, and all lists are sorted.
type Accounts struct {
	// InUse says that a file covers the API. v2 is not in use while it is off, unless the cluster is
	// self-managed. v3 is not in use before its first write.
	InUse     bool                `json:"inUse"`
	Passwords bool                `json:"passwords"`
	Users     map[string][]string `json:"users"` // their roles, which need not exist
	Roles     map[string]Grants   `json:"roles"`
}

// Rules reads the rules as this member has applied them.
func (s *Service) Rules() *Rules { return s.rulesAt(s.o.Member.View()) }

func (s *Service) rulesAt(v *store.View) *Rules {
	r := &Rules{V2: s.accountsV2(v), V3: s.accountsV3(), SelfManaged: s.o.Holders != nil}
	if r.SelfManaged {
		r.Holders = s.o.Holders(v)
	}
	r.V2.InUse = r.SelfManaged || s.o.Guard.Serves(v, access.WithV2)
	r.V3.InUse = v.V3
	r.V2.Passwords, r.V3.Passwords = v.AuthEnabled(), s.o.Guard.At(v).V3
	delete(r.V2.Roles, auth.RootName)
	delete(r.V3.Roles, auth.RootName)
	return r
}

func (s *Service) accountsV2(v *store.View) Accounts {
	a := Accounts{Users: map[string][]string{}, Roles: map[string]Grants{}}
	for name, roles := range s.o.V2.EveryUser(v) {
		a.Users[spell(name)] = spellAll(roles)
	}
	for name, kv := range s.o.V2.EveryRole(v) {
		a.Roles[spell(name)] = Grants{sortedSet(convert[Pattern](kv.Read)), sortedSet(convert[Pattern](kv.Write))}
	}
	return a
}

func (s *Service) accountsV3() Accounts {
	a := Accounts{Users: map[string][]string{}, Roles: map[string]Grants{}}
	users, roles := s.o.RecordsV3.All()
	for _, user := range users {
		a.Users[spell(string(user.Name))] = spellAll(user.Roles)
	}
	for _, role := range roles {
		a.Roles[spell(string(role.Name))] = grantsOfV3(role.KeyPermission)
	}
	return a
}

func spellAll(names []string) []string {
	spelled := mapped(names, spell)
	slices.Sort(spelled)
	return slices.Compact(spelled)
}

func (r *Rules) of(api API) *Accounts {
	if api == V2 {
		return &r.V2
	}
	return &r.V3
}

// inUse returns the APIs that a file covers.
func (r *Rules) inUse() []API {
	return slices.DeleteFunc(slices.Clone(bothAPIs), func(api API) bool { return !r.of(api).InUse })
}

// HasRole reports whether a role exists.
func (a *Accounts) HasRole(name string) bool {
	_, found := a.Roles[name]
	return found
}

// userNames returns the sorted names of the users of some APIs.
func (r *Rules) userNames(apis []API) (names []string) {
	for _, api := range apis {
		names = slices.AppendSeq(names, maps.Keys(r.of(api).Users))
	}
	return sortedSet(names)
}

// roleNames returns the sorted names of the roles of some APIs.
func (r *Rules) roleNames(apis []API) (names []string) {
	for _, api := range apis {
		names = slices.AppendSeq(names, maps.Keys(r.of(api).Roles))
	}
	return sortedSet(names)
}

// Summary is what a client with a user's certificate may do.
type Summary struct {
	// Role has the rights of all its roles together, and of v2's guest.
	Role
	// Roles names the roles that allow anything.
	Roles []string `json:"roles"`
	// Everything lists the APIs in which it is a root, or that have no passwords.
	Everything []API `json:"everything"`
	// Text says all this in one line.
	Text string `json:"text"`
}

// Summary returns the rights of a user. A user who does not exist has the rights of anybody.
func (r *Rules) Summary(user string) Summary {
	s := Summary{Roles: []string{}, Everything: []API{}}
	limited := map[API]Grants{}
	for _, api := range r.inUse() {
		a := r.of(api)
		if contains(a.Users[user], auth.RootName) {
			s.Roles = append(s.Roles, auth.RootName)
		} else if a.Passwords {
			roles, grants := r.rightsOf(api, user)
			s.Roles, limited[api] = append(s.Roles, roles...), grants
			continue
		}
		s.Everything = append(s.Everything, api)
	}
	slices.Sort(s.Roles)
	s.Roles = slices.Compact(s.Roles)
	s.Role = shorten(limited)
	if len(s.Everything) > 0 { // a path would mean both APIs
		s.Role = Role{}
		for api, grants := range limited {
			s.setSection(api, grants)
		}
	}
	s.Text = s.describe(len(limited) == 0)
	return s
}

// rightsOf returns the roles that allow a user anything in one API, and their patterns.
func (r *Rules) rightsOf(api API, user string) (roles []string, all Grants) {
	a := r.of(api)
	candidates := a.Users[user]
	if api == V2 {
		candidates = sortedSet(candidates, []string{auth.GuestName})
	}
	for _, role := range candidates {
		if grants := a.Roles[role]; !grants.isEmpty() {
			roles = append(roles, role)
			all.Read, all.Write = append(all.Read, grants.Read...), append(all.Write, grants.Write...)
		}
	}
	return roles, all.plus(Grants{})
}

func (s *Summary) describe(unlimited bool) string {
	if unlimited {
		return "everything"
	}
	var parts []string
	for _, api := range s.Everything {
		parts = append(parts, string(api)+" everything")
	}
	for _, path := range s.ReadWrite {
		parts = append(parts, describePath(path))
	}
	for _, path := range s.Read {
		parts = append(parts, describePath(path)+" (read-only)")
	}
	for _, api := range bothAPIs {
		parts = append(parts, describeGrants(api, s.section(api))...)
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// describePath writes /app/ as /app/*, which means the same.
func describePath(path string) string {
	if strings.HasSuffix(path, "/") {
		path += "*"
	}
	return Word(path)
}

func describeGrants(api API, g Grants) (parts []string) {
	for _, p := range sortedSet(g.Read, g.Write) {
		part := string(api) + " " + p.String()
		switch {
		case !contains(g.Write, p):
			part += " (read-only)"
		case !contains(g.Read, p):
			part += " (write-only)"
		}
		parts = append(parts, part)
	}
	return parts
}
