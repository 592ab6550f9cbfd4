package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pando/internal/security/auth"
)

// action is what a step does. Steps run in the order of their actions, whatever their API. Rights only
// shrink until removeRole, and only grow from addRole on. So each state on the way allows a part of what
// the old rules allow, or a part of what the new rules allow.
type action int

const (
	removeUser action = iota
	takeRoles
	revoke
	removeRole
	addRole
	grant
	addUser
	giveRoles
)

// step is one change of a user or a role in one API.
type step struct {
	action action
	api    API
	name   string
	roles  []string // that the user loses or gets
	grants Grants   // that the role loses or gets
	after  Grants   // all that the role has after the step
}

// Change is a line of an import's output.
type Change struct {
	Op   string `json:"op"` // "+" or "-"
	API  API    `json:"api"`
	Kind string `json:"kind"` // "user" or "role"
	Name string `json:"name"`
	// What is a user's role or a role's right. It is empty if the user or role itself comes or goes.
	What string `json:"what,omitempty"`
}

// String returns the line.
func (c Change) String() string {
	line := fmt.Sprintf("%s %s %s %s", c.Op, c.API, c.Kind, Word(c.Name))
	if c.What == "" {
		return line
	}
	return line + ": " + c.What
}

func (s *step) changes() (all []Change) {
	whole := Change{Op: "+", API: s.api, Kind: "role", Name: s.name}
	if s.action < addRole {
		whole.Op = "-"
	}
	if s.action <= takeRoles || s.action >= addUser {
		whole.Kind = "user"
	}
	switch s.action {
	case addUser, addRole, removeUser, removeRole:
		all = append(all, whole)
	}
	add := func(what string) {
		part := whole
		part.What = what
		all = append(all, part)
	}
	for _, role := range s.roles {
		add("role " + Word(role))
	}
	for _, p := range s.grants.Read {
		add("read " + p.String())
	}
	for _, p := range s.grants.Write {
		add("write " + p.String())
	}
	return all
}

// plan returns the steps from the rules to a file, in the order in which they have to run.
func plan(r *Rules, f *File, spared []string, o *ImportOptions) (steps []step, err error) {
	for _, api := range r.inUse() {
		p := planner{api: api, has: r.of(api), file: f, o: o, spared: spared, roleAfter: map[string]bool{}}
		if err := p.planRoles(); err != nil {
			return nil, err
		}
		if err := p.planUsers(); err != nil {
			return nil, err
		}
		steps = append(steps, p.steps...)
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(a.name, b.name))
	})
	return steps, nil
}

// planner finds the steps of one API.
type planner struct {
	api       API
	has       *Accounts
	file      *File
	o         *ImportOptions
	spared    []string        // see sparedByPrune
	roleAfter map[string]bool // whether a role exists after the import; false for a removed role
	steps     []step
}

func (p *planner) add(s step) {
	s.api = p.api
	p.steps = append(p.steps, s)
}

func (p *planner) planRoles() error {
	sparedRoles := map[string]bool{}
	for _, user := range p.spared {
		sparedRoles[CertificateRole(user)] = true
	}
	for name, has := range p.has.Roles {
		_, named := p.file.Roles[name]
		pruned := p.o.Prune && !named && !sparedRoles[name]
		switch {
		case !pruned && !slices.Contains(p.o.RemoveRoles, name):
			p.roleAfter[name] = true
		case p.api == V2 && name == auth.GuestName: // etcd's route would create it again with all rights
			p.roleAfter[name] = true
			p.changeRights(name, has, Grants{})
		default:
			p.roleAfter[name] = false
			p.add(step{action: removeRole, name: name})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.file.Roles)) {
		if err := p.planRole(name, p.file.Roles[name]); err != nil {
			return refuseEntry("role", name, err)
		}
	}
	return nil
}

func (p *planner) planRole(name string, entry Role) error {
	wanted := entry.grantsIn(p.api, name)
	has, exists := p.has.Roles[name]
	gained := wanted.minus(has)
	for _, pattern := range slices.Concat(gained.Read, gained.Write) {
		if err := checkNewPattern(p.api, pattern); err != nil {
			return err
		}
	}
	if exists || !entry.existsIn(p.api, name) {
		p.changeRights(name, has, wanted)
		return nil
	}
	p.roleAfter[name] = true
	p.add(step{action: addRole, name: name, grants: wanted, after: wanted})
	return checkNewName(p.api, name)
}

func (p *planner) changeRights(name string, has, wanted Grants) {
	if lost := has.minus(wanted); !lost.isEmpty() {
		p.add(step{action: revoke, name: name, grants: lost, after: has.minus(lost)})
	}
	if gained := wanted.minus(has); !gained.isEmpty() {
		p.add(step{action: grant, name: name, grants: gained, after: wanted})
	}
}

func (p *planner) isRemoved(role string) bool {
	remains, known := p.roleAfter[role]
	return known && !remains
}

// comesOrGoes reports whether the import adds or removes a role. A user whom the file does not name loses
// such a role, because v2 keeps the name of a removed role, and revives it with the next role of that name.
func (p *planner) comesOrGoes(role string) bool { return p.roleAfter[role] != p.has.HasRole(role) }

func (p *planner) planUsers() error {
	for name, has := range p.has.Users {
		_, named := p.file.Users[name]
		switch {
		case named, name == auth.RootName, contains(p.spared, name):
		case p.o.Prune:
			p.add(step{action: removeUser, name: name})
		default:
			p.changeRoles(name, has, slices.DeleteFunc(slices.Clone(has), p.comesOrGoes))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.file.Users)) {
		if err := p.planUser(name, p.file.Users[name].rolesIn(p.api)); err != nil {
			return refuseEntry("user", name, err)
		}
	}
	return nil
}

func (p *planner) planUser(name string, wanted []string) error {
	has, exists := p.has.Users[name]
	for _, role := range wanted {
		keepsDanglingName := contains(has, role) && !p.isRemoved(role)
		if role != auth.RootName && !p.roleAfter[role] && !keepsDanglingName {
			return p.undefined(role)
		}
	}
	if p.o.KeepRoles {
		wanted = sortedSet(wanted, has)
	}
	if !exists && (len(wanted) > 0 || p.o.CreateUsers) {
		p.add(step{action: addUser, name: name, roles: wanted})
		return checkNewName(p.api, name)
	}
	p.changeRoles(name, has, wanted)
	return nil
}

func (p *planner) undefined(role string) error {
	if _, named := p.file.Roles[role]; named {
		return fmt.Errorf("the role %s does not exist in %s. Give it below the other API, as in {%s: [ROLE]}",
			Word(role), p.api, other(p.api))
	}
	if p.isRemoved(role) {
		return fmt.Errorf("the role %s is not in the file, so it would be pruned", Word(role))
	}
	return fmt.Errorf("the role %s is neither in the file nor in %s", Word(role), p.api)
}

func (p *planner) changeRoles(name string, has, wanted []string) {
	if lost := without(has, wanted); lost != nil {
		p.add(step{action: takeRoles, name: name, roles: lost})
	}
	if gained := without(wanted, has); gained != nil {
		p.add(step{action: giveRoles, name: name, roles: gained})
	}
}
