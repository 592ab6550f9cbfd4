package ctl

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	backups "pando/backup"
	"pando/internal/cli/output"
)

func inspect(f *flags) action {
	depth := f.Int("depth", 1, "Add up by this many `levels` of directories.")
	dir := directoryFlags(f)
	var source bucketFlags
	source.define(f)
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 1 || *depth < 0 {
			return usage("Error:  a file of `pando backup` or `etcdctl snapshot save`, or a data directory, is required, and a --depth of at least 0")
		}
		bucket, at, err := source.open(words[0])
		if err != nil {
			return err
		}
		if bucket != nil {
			return s.inspectBucket(ctx, bucket, at, *depth)
		}
		dir.DataDir, dir.Warnings = words[0], s.err
		i, err := s.inspectLocal(dir, *depth)
		if err != nil {
			return err
		}
		return s.show(i.report(), func() { s.printInspection(i) })
	}
}

func (s *session) inspectLocal(dir *backups.Directory, depth int) (inspection, error) {
	v2, v3, v3Keys := sizesByPrefix{}, sizesByPrefix{}, 0
	found, err := s.look(dir, backups.Visitor{
		V2: func(key string, size int) { v2.add(prefixOf(key, depth), len(path.Base(key))+size) },
		V3: func(key string, size int) {
			v3Keys++
			v3.add(prefixOf(key, depth), len(key)+size)
		},
	})
	if err != nil {
		return inspection{}, failPlainly(fmt.Errorf("%s: %w", dir.DataDir, err))
	}
	if found.NoHash {
		fmt.Fprintf(s.err, "warning: %s has no hash at its end: it is a server's database, or a snapshot "+
			"that was cut off. Restoring it takes --skip-hash-check\n", dir.DataDir)
	}
	return inspection{found, v2.sorted(), v3.sorted(), v3Keys}, nil
}

// inspection is the result of `inspect`.
type inspection struct {
	*backups.Contents
	v2Sizes, v3Sizes []size
	v3Keys           int
}

func (i inspection) members() (ids []string) {
	for _, id := range i.Meta.Voters {
		ids = append(ids, fmt.Sprintf("%x", id))
	}
	return output.List(ids)
}

func (i inspection) report() output.Object {
	r := backupReport(i.Contents)
	r["log"] = output.Object{"index": i.Meta.Index, "term": i.Meta.Term}
	r["members"], r["directories"] = i.members(), i.v2Sizes
	if d := i.V3; d != nil {
		r["v3"] = output.Object{
			"revision": d.Revision, "keys": i.v3Keys, "leases": d.Leases,
			"users": d.Users, "roles": d.Roles, "auth": d.AuthEnabled, "directories": i.v3Sizes,
		}
	}
	if i.LogEnd.Index > 0 {
		r["logEnd"] = output.Object{"index": i.LogEnd.Index, "term": i.LogEnd.Term}
	}
	return r
}

func (s *session) printInspection(i inspection) {
	fmt.Fprintln(s.out, backupLine(i.Contents))
	if i.Meta.Index > 0 || i.V3 == nil {
		members := strings.Join(append([]string{"members"}, i.members()...), " ")
		fmt.Fprintf(s.out, "log entry %d of term %d, %s\n", i.Meta.Index, i.Meta.Term, members)
	}
	s.printSizes(i.v2Sizes, s.shown)
	if d := i.V3; d != nil {
		fmt.Fprintf(s.out, "v3: revision=%d keys=%d leases=%d users=%d roles=%d auth=%t\n",
			d.Revision, i.v3Keys, d.Leases, d.Users, d.Roles, d.AuthEnabled)
		s.printSizes(i.v3Sizes, printablePrefix)
	}
	if i.LogEnd.Index > 0 {
		fmt.Fprintf(s.out, "the log ends at term %d, entry %d\n", i.LogEnd.Term, i.LogEnd.Index)
	}
}

// look reads what dir.DataDir names: a backup, or a data directory that a server may be using.
func (s *session) look(dir *backups.Directory, v backups.Visitor) (*backups.Contents, error) {
	info, err := os.Stat(dir.DataDir)
	switch {
	case err == nil && info.IsDir():
		return dir.Inspect(v)
	case err != nil || !info.Mode().IsRegular():
		return backups.InspectNamed(dir.DataDir, v)
	}
	file, err := os.Open(dir.DataDir)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return backups.InspectFile(file.Name(), s.watchBytes("reading", file, info.Size()), info.Size(), v)
}

type sizesByPrefix map[string]size

func (m sizesByPrefix) add(prefix string, bytes int) {
	sum := m[prefix]
	m[prefix] = size{key: prefix, keys: sum.keys + 1, bytes: sum.bytes + uint64(bytes)}
}

func (m sizesByPrefix) sorted() []size { return largestOf(slices.Collect(maps.Values(m)), 0) }

// prefixOf is the directory so many levels down that a key is in. A v3 key need not begin with a slash.
func prefixOf(key string, depth int) string {
	rest := strings.TrimPrefix(key, "/")
	for ; depth > 0 && strings.Contains(rest, "/"); depth-- {
		_, rest, _ = strings.Cut(rest, "/")
	}
	return strings.TrimSuffix(key, rest)
}

// printablePrefix keeps the bytes of a v3 key from reaching a terminal as they are.
func printablePrefix(prefix string) string {
	if prefix == "" {
		return "(no directory)"
	}
	if quoted := strconv.Quote(prefix); quoted != `"`+prefix+`"` {
		return quoted
	}
	return prefix
}
