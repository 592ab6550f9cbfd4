package policy

import (
	"net/http"
	"slices"
	"strings"
)

// A user has one owner. A program is a user whose only role is the one that `pando cert` has made for it,
// and who shares that role with nobody. `pando cert` owns a program, so an export names it only in a
// note, and Prune leaves it alone. A file owns every other user.

// roleLists has the sorted roles of each user, in both APIs together.
type roleLists map[string][]string

func (r *Rules) roleLists() roleLists {
	all := roleLists{}
	for _, name := range r.userNames(bothAPIs) {
		all[name] = sortedSet(r.V2.Users[name], r.V3.Users[name])
	}
	return all
}

// programs returns those holders of certificates that are programs, sorted.
func (all roleLists) programs(holders []string) (names []string) {
	usersOf := map[string]int{}
	for _, roles := range all {
		for _, role := range roles {
			usersOf[role]++
		}
	}
	for _, name := range sortedSet(holders) {
		if own := CertificateRole(name); slices.Equal(all[name], []string{own}) && usersOf[own] == 1 {
			names = append(names, name)
		}
	}
	return names
}

// notesOnPrograms names the programs that a file lists, because deleting their lines would not remove them.
func notesOnPrograms(r *Rules, f *File) []string {
	all := roleLists{}
	for name, user := range f.Users {
		all[name] = sortedSet(user.Roles, user.V2, user.V3)
	}
	names := all.programs(r.Holders)
	if names == nil {
		return nil
	}
	return []string{"these users belong to `pando cert`, so only `pando user remove` removes them. " +
		"Delete them and their roles from the file: " + strings.Join(names, ", ")}
}

// sparedByPrune returns the sorted programs that a file does not name, neither by their user nor by their role.
//
// It refuses a file that omits a user with rights from both owners. That user may have been deleted from an
// export, and must then lose its access. Or it may never have been in the file, and must then keep its
// certificates, which no later import could bring back.
func sparedByPrune(r *Rules, f *File, prune bool) (spared []string, err error) {
	if !prune {
		return nil, nil
	}
	all := r.roleLists()
	programs := all.programs(r.Holders)
	for _, name := range sortedSet(r.Holders) {
		own := CertificateRole(name)
		_, namesUser := f.Users[name]
		_, namesRole := f.Roles[own]
		switch {
		case namesUser, namesRole, !contains(all[name], own):
		case contains(programs, name):
			spared = append(spared, name)
		default:
			why := "another user has its role " + own
			if others := without(all[name], []string{own}); others != nil {
				why = "it also has the role " + Word(others[0])
			}
			return nil, refuse(http.StatusConflict, "the file omits %s, a user of `pando cert`, but %s. To end its certificates, run "+
				"`pando user remove %[1]s`. To keep them, revoke that role, or copy the user from `pando auth export`", name, why)
		}
	}
	return spared, nil
}
