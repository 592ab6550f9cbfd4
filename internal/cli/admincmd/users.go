package admincmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
)

// accountAction carries a command out for one user or role.
type accountAction func(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error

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
			return do(ctx, s, space.Accounts(), words[0])
		})
	}
}

// withAccounts calls do with the users and roles, for a command that takes no arguments.
func withAccounts(ctx context.Context, s *session.Session, words []string, at session.Target,
	do func(keyspace.Accounts) error) error {
	if err := noWords(words); err != nil {
		return err
	}
	return s.WithSpace(ctx, at, func(space keyspace.Space) error {
		return do(space.Accounts())
	})
}

// acknowledge prints a line if a change has succeeded, and returns its error otherwise.
func acknowledge(con *console.Console, err error, line string) error {
	if err == nil {
		err = con.ShowLine(console.Object{"message": line}, line)
	}
	return err
}

// list prints names, a line each.
func list(names func(keyspace.Accounts, context.Context) ([]string, error)) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		return withAccounts(ctx, s, words, session.Target{}, func(c keyspace.Accounts) error {
			all, err := names(c, ctx)
			if err != nil {
				return err
			}
			return s.Show(console.JSONList(all), func() {
				for _, name := range all {
					fmt.Fprintln(s.Out, s.OneLine(name))
				}
			})
		})
	}
}

// UserList prints the names of all users.
func UserList(*flags.Set) session.Action { return list(keyspace.Accounts.Users) }

// RoleList prints the names of all roles.
func RoleList(*flags.Set) session.Action { return list(keyspace.Accounts.Roles) }

// UserGet prints a user's roles.
func UserGet(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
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
func UserAdd(ctx context.Context, s *session.Session, c keyspace.Accounts, given string) error {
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

// UserRemove removes a user.
func UserRemove(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
	return acknowledge(s.Console, c.RemoveUser(ctx, name), "User "+name+" removed")
}

// UserPasswd asks for a user's new password, and sets it.
func UserPasswd(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
	if _, err := c.User(ctx, name); err != nil {
		return err
	}
	password, err := s.AskPassword("New password: ")
	if err != nil {
		return fmt.Errorf("Error reading password: %w", err)
	}
	return acknowledge(s.Console, c.SetPassword(ctx, name, password), "Password updated")
}

// UserGrant gives roles to a user.
func UserGrant(f *flags.Set) session.Action { return changeRoles(f, keyspace.Accounts.GrantUser) }

// UserRevoke takes roles from a user.
func UserRevoke(f *flags.Set) session.Action { return changeRoles(f, keyspace.Accounts.RevokeUser) }

func changeRoles(f *flags.Set, change func(keyspace.Accounts, context.Context, string, []string) error) session.Action {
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
		return OnUser(func(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
			if _, err := c.User(ctx, name); err != nil {
				return err
			}
			return acknowledge(s.Console, change(c, ctx, name, names), "User "+name+" updated")
		})(ctx, s, words)
	}
}

// RoleGet prints the keys that a role may read and write.
func RoleGet(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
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
func RoleAdd(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
	if _, err := c.Role(ctx, name); err == nil {
		return exit.Usage("Role " + name + " already exists")
	}
	return acknowledge(s.Console, c.AddRole(ctx, name), "Role "+name+" created")
}

// RoleRemove removes a role.
func RoleRemove(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
	return acknowledge(s.Console, c.RemoveRole(ctx, name), "Role "+name+" removed")
}

// RoleGrant lets a role read or write keys.
func RoleGrant(f *flags.Set) session.Action { return changeRights(f, keyspace.Accounts.GrantRole) }

// RoleRevoke takes rights from a role.
func RoleRevoke(f *flags.Set) session.Action { return changeRights(f, keyspace.Accounts.RevokeRole) }

func changeRights(f *flags.Set,
	change func(keyspace.Accounts, context.Context, string, client.Grants) error) session.Action {
	pattern := f.String("path", "", "`Key`, or the beginning of keys followed by *.")
	read := f.Bool("read", false, "To read.")
	write := f.Bool("write", false, "To write.")
	both := f.Bool("readwrite", false, "To read and to write.")
	f.Alias("readwrite", "rw")
	return func(ctx context.Context, s *session.Session, words []string) error {
		rights, err := rightsOf(s.V3, *pattern, *read, *write, *both)
		if err != nil {
			return exit.Usage(err.Error())
		}
		return OnRole(func(ctx context.Context, s *session.Session, c keyspace.Accounts, name string) error {
			if _, err := c.Role(ctx, name); err != nil {
				return err
			}
			return acknowledge(s.Console, change(c, ctx, name, rights), "Role "+name+" updated")
		})(ctx, s, words)
	}
}

func rightsOf(v3 bool, pattern string, read, write, both bool) (client.Grants, error) {
	if pattern == "" {
		return client.Grants{}, errors.New("No path specified; please use `-path`")
	}
	if clean := endpoint.CleanKey(pattern); clean != pattern && !v3 {
		return client.Grants{}, fmt.Errorf("Not canonical path; please use `-path=%s`", clean)
	}
	if !flags.ExactlyOne(read, write, both) {
		return client.Grants{}, errors.New("Please specify exactly one of -read, -write or -readwrite")
	}
	var g client.Grants
	if read || both {
		g.Read = []string{pattern}
	}
	if write || both {
		g.Write = []string{pattern}
	}
	return g, nil
}
