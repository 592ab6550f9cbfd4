package backupcmd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	backups "pando/internal/backup"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// Inspect prints what a backup, a bucket or a data directory holds.
func Inspect(f *flags.Set) session.Action {
	depth := f.Int("depth", 1, "Add up by this many `levels` of directories.")
	dir := directoryFlags(f)
	var source BucketFlags
	source.define(f)
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) != 1 || *depth < 0 {
			return exit.Usage("Error:  a file of `pando backup` or `etcdctl snapshot save`, or a data directory, is required, and a --depth of at least 0")
		}
		if info, err := os.Stat(words[0]); dir.WALDir != "" && (err != nil || !info.IsDir()) {
			return exit.Usage("Error:  --wal-dir has no effect without a data directory")
		}
		bucket, at, err := source.Open(words[0])
		if err != nil {
			return err
		}
		if bucket != nil {
			return inspectBucket(ctx, s.Console, bucket, at, *depth)
		}
		dir.DataDir, dir.Warnings = words[0], s.Err
		i, err := inspectLocal(s.Console, dir, *depth)
		if err != nil {
			return err
		}
		return s.Show(i.report(), func() { printInspection(s.Console, i) })
	}
}

func inspectLocal(con *console.Console, dir *backups.Directory, depth int) (inspection, error) {
	v2, v3, v3Keys := sizesByPrefix{}, sizesByPrefix{}, 0
	found, err := readContents(con, dir, backups.Visitor{
		V2: func(key string, size int) { v2.add(prefixOf(key, depth), len(path.Base(key))+size) },
		V3: func(key string, size int) {
			v3Keys++
			v3.add(prefixOf(key, depth), len(key)+size)
		},
	})
	if err != nil {
		return inspection{}, exit.Failed(fmt.Errorf("%s: %w", dir.DataDir, err))
	}
	if found.NoHash {
		fmt.Fprintf(con.Err, "warning: %s has no hash at its end: it is a server's database, or a snapshot "+
			"that was cut off. Restoring it takes --skip-hash-check\n", dir.DataDir)
	}
	if found.V2LeftOut {
		con.Warn(dir.DataDir + " " + backups.V2LeftOutWarning)
	}
	return inspection{found, v2.sorted(), v3.sorted(), v3Keys}, nil
}

// inspection is the result of `inspect`.
type inspection struct {
	*backups.Contents
	v2Sizes, v3Sizes []console.Size
	v3Keys           int
}

func (i inspection) members() (ids []string) {
	for _, id := range i.Meta.Voters {
		ids = append(ids, fmt.Sprintf("%x", id))
	}
	return console.JSONList(ids)
}

func (i inspection) report() console.Object {
	r := backupReport(i.Contents)
	r["log"] = console.Object{"index": i.Meta.Index, "term": i.Meta.Term}
	r["members"], r["directories"] = i.members(), i.v2Sizes
	if d := i.V3; d != nil {
		r["v3"] = console.Object{
			"revision": d.Revision, "keys": i.v3Keys, "leases": d.Leases,
			"users": d.Users, "roles": d.Roles, "auth": d.AuthEnabled, "directories": i.v3Sizes,
		}
	}
	if i.LogEnd.Index > 0 {
		r["logEnd"] = console.Object{"index": i.LogEnd.Index, "term": i.LogEnd.Term}
	}
	return r
}

func printInspection(con *console.Console, i inspection) {
	fmt.Fprintln(con.Out, backupLine(i.Contents))
	if i.Meta.Index > 0 || i.V3 == nil {
		members := strings.Join(append([]string{"members"}, i.members()...), " ")
		fmt.Fprintf(con.Out, "log entry %d of term %d, %s\n", i.Meta.Index, i.Meta.Term, members)
	}
	con.PrintSizes(i.v2Sizes, con.FormatKey)
	if d := i.V3; d != nil {
		fmt.Fprintf(con.Out, "v3: revision=%d keys=%d leases=%d users=%d roles=%d auth=%t\n",
			d.Revision, i.v3Keys, d.Leases, d.Users, d.Roles, d.AuthEnabled)
		con.PrintSizes(i.v3Sizes, printablePrefix)
	}
	if i.LogEnd.Index > 0 {
		fmt.Fprintf(con.Out, "the log ends at term %d, entry %d\n", i.LogEnd.Term, i.LogEnd.Index)
	}
}

// readContents reads what dir.DataDir names: a backup, or a data directory that a server may be using.
func readContents(con *console.Console, dir *backups.Directory, v backups.Visitor) (*backups.Contents, error) {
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
	return backups.InspectFile(file.Name(), con.ProgressReader("reading", file, info.Size()), info.Size(), v)
}

type sizesByPrefix map[string]console.Size

func (m sizesByPrefix) add(prefix string, bytes int) {
	sum := m[prefix]
	m[prefix] = console.Size{Key: prefix, Keys: sum.Keys + 1, Bytes: sum.Bytes + uint64(bytes)}
}

func (m sizesByPrefix) sorted() []console.Size {
	return console.Largest(slices.Collect(maps.Values(m)), 0)
}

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
