package arch

import (
	"slices"
	"strings"
	"testing"
)

// rooms has the folders that are divided into rooms, which are their direct subfolders. It lists the
// other rooms of the same folder that each room may import. A room without a row may import none.
var rooms = map[string]map[string][]string{
	"httpapi/internal": {
		"keysapi": {"gate", "parse", "wire"},
		"admin":   {"gate", "parse", "wire"},
		"gate":    {"wire"},
		"parse":   {"wire"},
		"wire":    {},
	},
	"internal/cli": {
		"clientcmd": commandImports("keycmd", "treecmd", "admincmd", "backupcmd", "localcmd", "bench", "etcdctl3", "undo"),

		"keycmd":    commandImports("job", "v3file"),
		"treecmd":   commandImports("backupcmd", "keyfile", "replica", "spill", "undo", "v3file"),
		"admincmd":  commandImports("account", "keyfile", "migrate", "survey", "undo"),
		"backupcmd": commandImports("undo"),
		"localcmd":  commandImports("bench"),

		"session": {"console", "exit", "flags", "account", "keyspace", "undo", "v3conn"},
		"console": {"keyspace"},
		"exit":    {"v3conn"},

		"account":  {"keyspace", "v3conn"},
		"bench":    {"flags"},
		"etcdctl3": {"session"},
		"keyfile":  {"spill"},
		"keyspace": {"spill", "v3conn"},
		"migrate":  {"keyspace", "v3conn"},
		"replica":  {"keyspace", "v3conn"},
		"survey":   {"v3conn"},
		"undo":     {"keyspace"},
		"v3file":   {"keyfile", "keyspace"},
	},
}

// commandImports adds the rooms that every command may import.
func commandImports(own ...string) []string {
	return append(own, "session", "console", "flags", "exit", "keyspace", "v3conn")
}

// roomOf returns the room of a folder in which a package lies, or "" if the package lies elsewhere.
func roomOf(folder, pkg string) string {
	below, inside := strings.CutPrefix(pkg, folder+"/")
	if !inside {
		return ""
	}
	room, _, _ := strings.Cut(below, "/")
	return room
}

func TestRoomsImportOnlyWhatTheyMay(t *testing.T) {
	for folder, allowed := range rooms {
		for s, imported := range productImports(t) {
			from, to := roomOf(folder, s.dir), roomOf(folder, imported)
			if from != "" && to != "" && from != to && !slices.Contains(allowed[from], to) {
				t.Errorf("%s imports %s, which the table of rooms does not allow", s.name, imported)
			}
		}
		for room := range allowed {
			if !slices.ContainsFunc(sources(t), func(s *source) bool { return roomOf(folder, s.dir) == room }) {
				t.Errorf("the table of rooms lists %s/%s, which does not exist", folder, room)
			}
		}
	}
}
