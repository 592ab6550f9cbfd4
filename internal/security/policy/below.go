package policy

import (
	"context"
	"fmt"
	"path"
	"strings"

	"pando/internal/security/auth"
)

// Patterns only propose the keys below a directory that a client may reach. The code that decides requests
// is then asked about one key of each proposal, because a share can take a pattern's right away.

// maxNamed is how many patterns a row names.
const maxNamed = 5

// apiRole is a role of one API. The empty name stands for the lack of passwords.
type apiRole struct {
	api  API
	name string
}

// part is those patterns of a role that reach below the key, and that allow the same.
type part struct {
	read, write bool
	through     string
	samples     []string // one key of each pattern
}

// rowsBelow returns the rights that a client has to keys below the key, beyond its rights in whole.
func (q *question) rowsBelow(ctx context.Context, whole Row) (rows []Row) {
	for _, role := range q.rolesOf(whole.API, whole.User) {
		for _, p := range q.parts(apiRole{whole.API, role}) {
			addsRight := func(read, write bool) bool { return (read && !whole.Read) || (write && !whole.Write) }
			if !addsRight(p.read, p.write) {
				continue
			}
			if row := q.confirm(ctx, p, whole); addsRight(row.Read, row.Write) {
				rows = append(rows, row)
			}
		}
	}
	return rows
}

// rolesOf returns the roles that decide about a client in one API.
func (q *question) rolesOf(api API, user string) []string {
	switch accounts := q.rules.of(api); {
	case user != anybody && accounts.Passwords:
		return accounts.Users[user]
	case user == anybody && !accounts.Passwords:
		return []string{""}
	case user == anybody && api == V2:
		return []string{auth.GuestName}
	}
	return nil
}

// confirm returns the row with those rights of a part that the client of whole really has.
func (q *question) confirm(ctx context.Context, p part, whole Row) Row {
	row := Row{User: whole.User, API: whole.API, Through: p.through, Below: true}
	for _, key := range p.samples {
		decided := q.about(ctx, key).decide(ctx, row.API, row.User)
		row.Read = row.Read || (p.read && decided.Read)
		row.Write = row.Write || (p.write && decided.Write)
		if row.Read == p.read && row.Write == p.write {
			break
		}
	}
	return row
}

// parts divides a role's patterns below the key by what they allow.
func (q *question) parts(role apiRole) []part {
	parts, known := q.partsOf[role]
	if known {
		return parts
	}
	g, dir := q.rules.of(role.api).Roles[role.name], q.directory(role.api)
	reason := "role " + Word(role.name)
	if role.name == "" {
		reason = "no passwords"
	}
	if role.name == "" || role.name == auth.RootName {
		return []part{{true, true, reason + ": the keys below " + Word(dir), []string{dir + "k"}}}
	}
	add := func(read, write bool, patterns []Pattern) {
		if samples, names := patternsBelow(dir, patterns); samples != nil {
			parts = append(parts, part{read, write, reason + ": only " + strings.Join(names, ", "), samples})
		}
	}
	readOnly := without(g.Read, g.Write)
	add(true, true, without(g.Read, readOnly))
	add(true, false, readOnly)
	add(role.api == V2, true, without(g.Write, g.Read)) // a write of v2 returns the old value
	q.partsOf[role] = parts
	return parts
}

// patternsBelow returns a key of each pattern that reaches below a directory, and the names of those patterns.
func patternsBelow(dir string, sorted []Pattern) (samples, names []string) {
	for _, pattern := range sorted {
		key := max(pattern.keys().key, dir)
		if !strings.HasPrefix(key, dir) || !pattern.keys().has(key) {
			continue
		}
		if pattern.keys().has(key + "k") { // the first key of a prefix may be a directory with stricter rules
			key += "k"
		}
		samples = append(samples, key)
		if !contains(sorted, pattern+"/*") {
			names = append(names, pattern.String())
		}
	}
	if len(names) > maxNamed {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more", len(names)-maxNamed))
	}
	return samples, names
}

// directory returns the prefix of the keys below the key.
func (q *question) directory(api API) string {
	key := q.key
	if api == V2 {
		key = path.Clean("/" + key)
	}
	return strings.TrimSuffix(key, "/") + "/"
}

// about returns the same question about another key.
func (q *question) about(ctx context.Context, key string) *question {
	other := *q
	other.key, other.reach = key, q.reachOf(ctx, q.view, key, nil)
	return &other
}

// mappedBelow returns the rows of the clients to whom /v2/self shows a key below the key.
func (q *question) mappedBelow(ctx context.Context) (rows []Row) {
	dir := q.directory(V2)
	for _, m := range q.mappings {
		isBelow := m.Key != dir && strings.HasPrefix(m.Key, dir)
		if isBelow && q.reachOf(ctx, q.view, m.Key, []Mapping{m}).Mapped != nil {
			rows = append(rows, Row{API: V2, Read: true, Through: "/v2/self at " + m.Clients + ": only " + Word(m.Key), Below: true})
		}
	}
	return rows
}
