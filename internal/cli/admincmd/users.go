package admincmd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
	"pando/internal/security/policy"
)

// accountAction carries a command out for one user or role.
type accountAction func(ctx context.Context, s *session.Session, c account.Registry, name string) error

// OnUser returns the action of a command whose one argument is a user's name.
func OnUser(do accountAction) session.Action { return named("username", do) }

// OnRole returns the action of a command whose one argument is a role's name.
func OnRole(do accountAction) session.Action { return named("role name", do) }

func named(kind string, do accountAction) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) != 1 {
			return exit.Usage("Please provide a " + kind)
		}
		return s.WithSpace(ctx, session.Target{}, func(space keyspace.Space) error {
			return do(ctx, s, account.RegistryOf(space), words[0])
		})
	}
}

// withAccounts calls do with the users and roles, for a command that takes no arguments.
func withAccounts(ctx context.Context, s *session.Session, words []string, at session.Target,
	do func(account.Registry) error) error {
	if err := noWords(words); err != nil {
		return err
	}
	return s.WithSpace(ctx, at, func(space keyspace.Space) error {
		return do(account.RegistryOf(space))
	})
}

// acknowledge prints a line if a change has succeeded, and returns its error otherwise.
func acknowledge(con *console.Console, err error, line string) error {
	if err == nil {
		err = con.ShowLine(console.Object{"message": line}, line)
	}
	return err
}

// list prints names, a line each. etcd's routes omit the names that begin with _, so those come from
// the rules.
func list(visible func(account.Registry, context.Context) ([]string, error),
	every func(*policy.Accounts) iter.Seq[string]) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		return withAccounts(ctx, s, words, session.Target{}, func(c account.Registry) error {
			all, err := visible(c, ctx)
			if err != nil {
				return err
			}
			rules, err := readRules(ctx, s, c)
			if err != nil && !errors.Is(err, client.ErrNoAccessRoute) { // the rules need a quorum
				fmt.Fprintln(s.Err, "note: names that begin with _ are missing:", s.Describe(err))
			}
			for name := range every(&rules.V2) {
				if strings.HasPrefix(name, "_") {
					all = append(all, name)
				}
			}
			slices.Sort(all)
			return s.Show(console.JSONList(all), func() {
				for _, name := range all {
					fmt.Fprintln(s.Out, s.OneLine(name))
				}
			})
		})
	}
}

// UserList prints the names of all users.
func UserList(*flags.Set) session.Action {
	return list(account.Registry.Users, func(a *policy.Accounts) iter.Seq[string] { return maps.Keys(a.Users) })
}

// RoleList prints the names of all roles.
func RoleList(*flags.Set) session.Action {
	return list(account.Registry.Roles, func(a *policy.Accounts) iter.Seq[string] { return maps.Keys(a.Roles) })
}

// UserGet prints a user's roles.
func UserGet(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	u, err := c.User(ctx, name)
	if err != nil {
		return err
	}
	// etcd's client has as many blanks more in front of the roles as there are roles.
	roles := strings.Repeat(" ", len(u.Roles)) + s.OneLine(strings.Join(u.Roles, " "))
	return s.Show(console.Object{"user": u.Name, "roles": console.JSONList(u.Roles)}, func() {
		fmt.Fprintf(s.Out, "User: %s\nRoles: %s\n", u.Name, roles)
	})
}

// UserAdd creates a user, and asks for the password unless it follows the name.
func UserAdd(ctx context.Context, s *session.Session, c account.Registry, given string) error {
	name, password, complete := strings.Cut(given, ":")
	if _, err := c.User(ctx, name); err == nil {
		return exit.Usage("User " + name + " already exists")
	}
	if !complete {
		var err error
		if password, err = s.AskPassword("New password: "); err != nil {
			return fmt.Errorf("Error reading password: %w", err)
		}
	}
	return acknowledge(s.Console, c.AddUser(ctx, name, password), "User "+name+" created")
}

// UserGrant gives roles to a user.
func UserGrant(f *flags.Set) session.Action { return changeRoles(f, grantRoles) }

// UserRevoke takes roles from a user.
func UserRevoke(f *flags.Set) session.Action { return changeRoles(f, revokeRoles) }

func grantRoles(ctx context.Context, s *session.Session, c account.Registry, name string, roles []string) error {
	if _, err := c.User(ctx, name); err != nil {
		return err
	}
	return acknowledge(s.Console, c.GrantUser(ctx, name, roles), "User "+name+" updated")
}

// accountChange is an accountAction with the value of the command's flags.
type accountChange[T any] func(ctx context.Context, s *session.Session, c account.Registry, name string, value T) error

func changeRoles(f *flags.Set, change accountChange[[]string]) session.Action {
	var names []string
	f.Repeatable("roles", "`Names` of roles, separated by commas. May be repeated.", func(text string) error {
		for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' }) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		return nil
	})
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(names) == 0 {
			return exit.Usage("No roles specified; please use `-roles`")
		}
		return OnUser(func(ctx context.Context, s *session.Session, c account.Registry, name string) error {
			return change(ctx, s, c, name, names)
		})(ctx, s, words)
	}
}

// RoleGet prints the keys that a role may read and write.
func RoleGet(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	r, err := c.Role(ctx, name)
	if err != nil {
		return err
	}
	read, write := console.JSONList(r.Permissions.KV.Read), console.JSONList(r.Permissions.KV.Write)
	return s.Show(console.Object{"role": r.Role, "read": read, "write": write}, func() {
		fmt.Fprintf(s.Out, "Role: %s\nKV Read:\n", r.Role)
		for _, pattern := range read {
			fmt.Fprintf(s.Out, "\t%s\n", s.OneLine(pattern))
		}
		fmt.Fprintln(s.Out, "KV Write:")
		for _, pattern := range write {
			fmt.Fprintf(s.Out, "\t%s\n", s.OneLine(pattern))
		}
	})
}

// RoleAdd creates a role without any rights.
func RoleAdd(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	if _, err := c.Role(ctx, name); err == nil {
		return exit.Usage("Role " + name + " already exists")
	}
	return acknowledge(s.Console, c.AddRole(ctx, name), "Role "+name+" created")
}

// RoleGrant lets a role read or write keys.
func RoleGrant(f *flags.Set) session.Action { return changeRights(f, grantRights) }

// RoleRevoke takes rights from a role.
func RoleRevoke(f *flags.Set) session.Action { return changeRights(f, revokeRights) }

func grantRights(ctx context.Context, s *session.Session, c account.Registry, name string, asked rights) error {
	if _, err := c.Role(ctx, name); err != nil {
		return err
	}
	return acknowledge(s.Console, c.GrantRole(ctx, name, asked.to(asked.pattern)), "Role "+name+" updated")
}

func changeRights(f *flags.Set, change accountChange[rights]) session.Action {
	pattern := f.String("path", "", "`Key`, or the beginning of keys followed by *.")
	read := f.Bool("read", false, "To read.")
	write := f.Bool("write", false, "To write.")
	both := f.Bool("readwrite", false, "To read and to write.")
	f.Alias("readwrite", "rw")
	return func(ctx context.Context, s *session.Session, words []string) error {
		switch clean := endpoint.CleanKey(*pattern); {
		case *pattern == "":
			return exit.Usage("No path specified; please use `-path`")
		case clean != *pattern && !s.V3:
			return exit.Usage("Not canonical path; please use `-path=" + clean + "`")
		case !flags.ExactlyOne(*read, *write, *both):
			return exit.Usage("Please specify exactly one of -read, -write or -readwrite")
		}
		asked := rights{*pattern, *read || *both, *write || *both}
		return OnRole(func(ctx context.Context, s *session.Session, c account.Registry, name string) error {
			return change(ctx, s, c, name, asked)
		})(ctx, s, words)
	}
}

// rights are the flags of `role grant` and `role revoke`.
type rights struct {
	pattern     string
	read, write bool
}

// to returns the same rights to some patterns.
func (r rights) to(patterns ...string) (g client.Grants) {
	if r.read {
		g.Read = patterns
	}
	if r.write {
		g.Write = patterns
	}
	return g
}

// anyIn reports whether a role has one of the rights to one of some patterns.
func (r rights) anyIn(role policy.Grants, patterns ...string) bool {
	asked := r.to(patterns...)
	return len(common(asked.Read, role.Read))+len(common(asked.Write, role.Write)) > 0
}

func (r rights) flag() string {
	switch {
	case !r.write:
		return "--read"
	case !r.read:
		return "--write"
	}
	return "--readwrite"
}
