package policy

import (
	"slices"
	"strings"
)

// A path names keys in both APIs. Files, `pando cert` and their output all have these forms:
//
//	/app    the key /app, and all keys below it
//	/app/   all keys below /app, and v2's directory itself; /app/* means the same
//	/app*   all keys that begin with /app
//	*       all keys

// splitPath returns the prefix that a path covers. key is the key that it covers besides, if any.
func splitPath(path string) (prefix, key string) {
	prefix, starred := strings.CutSuffix(path, "*")
	if starred || prefix == "" || strings.HasSuffix(prefix, "/") {
		return prefix, ""
	}
	return path + "/", path
}

// pathsWith returns the paths that cover a prefix. The wider path comes first.
func pathsWith(prefix string) []string {
	dir, isDir := strings.CutSuffix(prefix, "/")
	if !isDir {
		return []string{prefix + "*"}
	}
	if _, key := splitPath(dir); key == "" {
		return []string{prefix}
	}
	return []string{dir, prefix}
}

// SplitPaths returns the prefixes that paths cover, and the keys that they cover besides.
func SplitPaths(paths []string) (prefixes, keys []string) {
	for _, path := range paths {
		prefix, key := splitPath(path)
		prefixes = append(prefixes, prefix)
		if key != "" {
			keys = append(keys, key)
		}
	}
	return prefixes, keys
}

// JoinPaths undoes SplitPaths.
func JoinPaths(prefixes, keys []string) (paths []string) {
	for _, prefix := range prefixes {
		all := pathsWith(prefix)
		if !slices.Contains(keys, all[0]) {
			all = all[len(all)-1:]
		}
		paths = append(paths, all[0])
	}
	return paths
}

// Portable returns the same rules in a form that a member of 1.14.0 also reads correctly. That release
// takes /app for /app*. So each path ends with a slash, and the sections have the remaining rights.
func (f *File) Portable() File {
	roles := map[string]Role{}
	for name, role := range f.Roles {
		portable := Role{ReadWrite: directories(role.ReadWrite), Read: directories(role.Read)}
		for _, api := range bothAPIs {
			if role.existsIn(api, name) {
				portable.setSection(api, role.grantsIn(api, name).minus(portable.pathsIn(api, name)))
			}
		}
		roles[name] = portable
	}
	return File{Roles: roles, Users: f.Users}
}

// directories returns those prefixes of some paths that end with a slash.
func directories(paths []string) []string {
	prefixes, _ := SplitPaths(paths)
	return slices.DeleteFunc(prefixes, func(prefix string) bool { return !strings.HasSuffix(prefix, "/") })
}

// WithLocks returns some paths, and the paths of the locks that have the names of their keys.
func WithLocks(paths []string) []string {
	all := slices.Clone(paths)
	for _, path := range paths {
		prefix, _ := splitPath(path)
		if locks := "/_locks/" + strings.TrimPrefix(path, "/"); !strings.HasPrefix(locks, prefix) {
			all = append(all, locks)
		}
	}
	return all
}

// pathGrants returns what paths allow in one API, unsorted.
func pathGrants(api API, writable, readOnly []string) Grants {
	write := pathPatterns(api, writable)
	return Grants{Read: slices.Concat(write, pathPatterns(api, readOnly)), Write: write}
}

// pathPatterns says paths in the terms of one API. All keys of v2 begin with a slash, and the name
// of a directory does not end with a slash.
func pathPatterns(api API, paths []string) (all []Pattern) {
	for _, path := range paths {
		prefix, key := splitPath(path)
		if api == V3 {
			all = append(all, prefixRange(prefix).pattern())
			if key != "" {
				all = append(all, keyRange{key: key}.pattern())
			}
			continue
		}
		prefix = "/" + strings.TrimPrefix(prefix, "/")
		all = append(all, Pattern(prefix+"*"))
		dir, isDir := strings.CutSuffix(prefix, "/")
		if isDir && dir != "" && !strings.HasSuffix(dir, "*") {
			all = append(all, Pattern(dir))
		}
	}
	return all
}
