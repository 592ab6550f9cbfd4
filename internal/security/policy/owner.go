package policy

import "net/http"

// A user has one owner. A program is a user whose only role is the one that `pando cert` has made for it,
// and who shares that role with nobody. `pando cert` owns a program, so an export names it only in a
// note, and Prune leaves it alone. A file owns every other user.

// hasOwnRole reports whether a user has the role that `pando cert` makes for that user.
func (r *Rules) hasOwnRole(name string) bool {
	role := CertificateRole(name)
	return contains(r.V2.Users[name], role) || contains(r.V3.Users[name], role)
}

// programs returns the sorted users that `pando cert` owns.
func (r *Rules) programs() (names []string) {
	usersOf := map[string]int{}
	for _, name := range r.userNames(bothAPIs) {
		for _, role := range r.allRoles(name) {
			usersOf[role]++
		}
	}
	for _, name := range sortedSet(r.Holders) {
		if r.hasOwnRole(name) && len(r.allRoles(name)) == 1 && usersOf[CertificateRole(name)] == 1 {
			names = append(names, name)
		}
	}
	return names
}

func (r *Rules) allRoles(user string) []string { return sortedSet(r.V2.Users[user], r.V3.Users[user]) }

// sparedByPrune returns the sorted programs that a file does not name, neither by their user nor by their role.
//
// It refuses a file that omits a user with rights from both owners. That user may have been deleted from an
// export, and must then lose its access. Or it may never have been in the file, and must then keep its
// certificates, which no later import could bring back.
func sparedByPrune(r *Rules, f *File, prune bool) (spared []string, err error) {
	if !prune {
		return nil, nil
	}
	programs := r.programs()
	for _, name := range sortedSet(r.Holders) {
		_, namesUser := f.Users[name]
		_, namesRole := f.Roles[CertificateRole(name)]
		switch {
		case namesUser, namesRole, !r.hasOwnRole(name):
		case contains(programs, name):
			spared = append(spared, name)
		default:
			return nil, refuse(http.StatusConflict, "the file omits the user %s, which has a role of `pando cert`, and either has "+
				"another role or shares that one. To end its certificates, run `pando user remove %[1]s`. To keep them, "+
				"copy the user and its roles from `pando auth export`, or undo that grant", Word(name))
		}
	}
	return spared, nil
}
