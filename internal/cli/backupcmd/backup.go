// Package backupcmd has the commands for backups, buckets and data directories. Only Backup contacts a
// cluster, so the other commands work when no member runs. Packages backup and offsite own the formats.
package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"pando/client"
	backups "pando/internal/backup"
	"pando/internal/backup/offsite"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
)

// Backup saves and verifies a snapshot of a running cluster, or copies a data directory.
func Backup(f *flags.Set) session.Action {
	keep := f.Int("keep", 0, "In a directory: remove all but this many `backups`, once the new one is complete. 0: keep all.")
	var old oldBackup
	old.define(f)
	return func(ctx context.Context, s *session.Session, words []string) error {
		if old.asked() || (s.Etcdctl && len(words) == 0) {
			return old.run(s.Console)
		}
		if len(words) != 1 || *keep < 0 {
			return exit.Usage("Error:  a destination is required: a file, a directory, or - for standard output")
		}
		to, err := parseDestination(words[0], *keep)
		if err != nil {
			return err
		}
		surplus, err := surplusBackups(to.path, *keep)
		if err != nil {
			return exit.Failed(err)
		}
		snap, current, err := askForSnapshot(ctx, s)
		if err != nil {
			return err
		}
		snap.ReadCloser = &download{ReadCloser: snap.ReadCloser, size: snap.Size}
		defer snap.Close()
		if to.path == standardOutput {
			return backupToPipe(s.Console, snap, current)
		}
		file, found, err := to.save(s.Console, snap)
		if err != nil {
			return exit.Failed(err)
		}
		if err := showBackup(s.Console, s.Out, file, found, current); err != nil {
			return err
		}
		if *keep > 0 && !current {
			s.Warn("no older backup was removed")
			return nil
		}
		return removeOldBackups(s.Console, surplus, file, found)
	}
}

// askForSnapshot returns a member's state. It is current if it has every write that was acknowledged
// before the call. Another state is returned with a warning, because it may be all that is left.
func askForSnapshot(ctx context.Context, s *session.Session) (_ *client.Snapshot, current bool, err error) {
	// The advertised URLs are not used: a server may send backups only to its loopback address.
	c, err := s.NewClient()
	if err != nil {
		return nil, false, err
	}
	current = caughtUp(ctx, c)
	checked := c.Endpoints()[0]
	snap, err := c.Snapshot(ctx)
	if _, answered := errors.AsType[*client.Error](err); !answered && !s.NoSync {
		err = exit.NoContact(err)
	}
	if err != nil {
		return nil, false, err
	}
	if sender := c.Endpoints()[0]; !current || sender != checked {
		fmt.Fprintf(s.Err, "warning: this backup may lack the latest writes: "+
			"%s did not confirm that it is in touch with a majority\n", sender)
		return snap, false, nil
	}
	return snap, true, nil
}

// download is the body of a backup. Its errors tell a lost connection from a damaged backup.
type download struct {
	io.ReadCloser
	size, received int64
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	d.received += int64(n)
	if err == nil || d.received == d.size || errors.Is(err, context.Canceled) {
		return n, err
	}
	// The cause is not wrapped, because the verifier takes an unexpected EOF for a damaged file.
	return n, fmt.Errorf("the connection was lost after %d of %d bytes (%v). Check the member's log, and retry",
		d.received, d.size, err)
}

// ProbeKey is read for the sake of a read with a quorum. Any key would do.
const ProbeKey = "/_pando-backup"

// caughtUp moves the client to a member that has applied all that is committed, if there is one.
func caughtUp(ctx context.Context, c *client.Client) bool {
	_, err := c.Get(ctx, ProbeKey, client.GetOptions{Quorum: true})
	if err == nil || client.IsCode(err, client.CodeKeyNotFound) {
		return true
	}
	if v3conn.Unavailable(err) {
		return false
	}
	healthy, err := c.Healthy(ctx) // the v2 keys are turned off, or closed to this user
	return err == nil && healthy
}

// backupToFile writes the snapshot beside its name, makes it durable, reads it back, and only then gives it the name: a full disk or
// a broken connection leaves what was there before. So does an error of mayTakeName.
func backupToFile(con *console.Console, snap *client.Snapshot, name string,
	mayTakeName func(string, *backups.Contents) error) (found *backups.Contents, err error) {
	err = backups.WriteDurably(name, func(w io.Writer) error {
		n, err := io.Copy(w, con.ProgressReader("receiving", snap, snap.Size))
		if err != nil {
			return err
		}
		file, ok := w.(io.ReadSeeker)
		if !ok {
			return errors.New("the file cannot be read back")
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		found, err = backups.Verify(con.ProgressReader("verifying", file, n), n)
		if err != nil {
			return err
		}
		return mayTakeName(name, found)
	})
	return found, err
}

// backupToPipe verifies while it writes: whoever reads on the other side has to look at the exit status.
func backupToPipe(con *console.Console, snap *client.Snapshot, current bool) error {
	found, err := backups.Verify(io.TeeReader(snap, con.Out), snap.Size)
	if err == nil {
		err = con.Flush()
	}
	if err != nil {
		return exit.Failed(err)
	}
	return showBackup(con, con.Err, standardOutput, found, current)
}

func showBackup(con *console.Console, to io.Writer, file string, c *backups.Contents, current bool) error {
	report := backupReport(c)
	report["file"], report["current"] = file, current
	return con.Format.Println(to, report, file+" "+backupLine(c))
}

// backupReport is backupLine in JSON.
func backupReport(c *backups.Contents) console.Object {
	return console.Object{"index": c.Index, "keys": c.Keys, "bytes": c.Bytes, "v3Bytes": c.V3Bytes}
}

// backupLine is the line that `backup` prints.
func backupLine(c *backups.Contents) string {
	text := fmt.Sprintf("index=%d keys=%d bytes=%d", c.Index, c.Keys, c.Bytes)
	if c.V3Bytes > 0 {
		text += fmt.Sprintf(" v3-bytes=%d", c.V3Bytes)
	}
	return text
}

// directoryFlags are those of commands that read a data directory.
func directoryFlags(f *flags.Set) *backups.Directory {
	d := &backups.Directory{}
	f.StringVar(&d.WALDir, "wal-dir", "", "`Directory` of the log, if it was moved or etcd had --wal-dir.")
	return d
}

// oldBackup is `backup` as etcd's client has it: a copy of a data directory.
type oldBackup struct {
	from, to backups.Directory
}

func (o *oldBackup) define(f *flags.Set) {
	f.StringVar(&o.from.DataDir, "data-dir", "", "As etcd's client: copy this `directory` of a server, which may run.")
	f.StringVar(&o.from.WALDir, "wal-dir", "", "`Directory` of its log, if that is elsewhere.")
	f.StringVar(&o.to.DataDir, "backup-dir", "", "`Directory` that the copy is made in; start a server there with --force-new-cluster.")
	f.StringVar(&o.to.WALDir, "backup-wal-dir", "", "Not supported: the log of the copy is inside it.")
	f.Bool("with-v3", false, "Ignored: the copy always has the keys of both APIs.")
}

func (o *oldBackup) asked() bool { return o.from.DataDir+o.to.DataDir != "" }

func (o *oldBackup) run(con *console.Console) error {
	o.from.Warnings = con.Err
	if o.from.DataDir == "" || o.to.DataDir == "" {
		return exit.Usage("Error:  --data-dir and --backup-dir are required")
	}
	if err := o.from.Copy(o.to); err != nil {
		return exit.Failed(err)
	}
	return nil
}

// Restore makes a data directory from a backup, a bucket or a stopped member.
func Restore(f *flags.Set) session.Action {
	var r backups.Restore
	var source BucketFlags
	source.define(f)
	f.StringVar(&r.DataDir, "data-dir", "", "`Directory` that the member is made in. It has to be missing or empty.")
	f.StringVar(&r.WALDir, "wal-dir", "", "`Directory` of the log, if the server will have --wal-dir.")
	f.StringVar(&r.FromWALDir, "from-wal-dir", "", "`Directory` of the stopped member's log, if it was moved or etcd had --wal-dir.")
	f.StringVar(&r.Name, "name", "", "`Name` of this member in --initial-cluster.")
	cluster := f.String("initial-cluster", "", "All `members` of the new cluster, as name=URL,name=URL.")
	peers := f.String("initial-advertise-peer-urls", "", "`URLs` of this member; for a cluster of one they are enough.")
	f.StringVar(&r.Token, "initial-cluster-token", "", "`Text` that makes the IDs of this cluster differ; the same for all members.")
	f.BoolVar(&r.SkipHashCheck, "skip-hash-check", false, "Take a database without a hash, such as member/snap/db, or one with damaged values.")
	f.Uint64Var(&r.Bump, "bump-index", 0, "Let all indexes and the v3 revision jump ahead by `N`, so that clients read again. "+
		fmt.Sprintf("Default: %d.", backups.DefaultBump))
	f.Uint64Var(&r.BumpRevision, "bump-revision", 0, "Let the v3 revision jump ahead by `N`. As in etcdutl, it needs --mark-compacted.")
	f.BoolVar(&r.MarkCompacted, "mark-compacted", false, "Count all revisions before the jump as compacted: watches from there read again.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) != 1 || r.DataDir == "" {
			return exit.Usage("Error:  a file of `pando backup` or `etcdctl snapshot save` or a stopped member's directory, and --data-dir, are required")
		}
		r.File, r.Warnings = words[0], s.Err
		r.Name = cmp.Or(r.Name, "default")
		if err := r.Prepare(*cluster, *peers); err != nil {
			return exit.Failed(err)
		}
		if err := checkOwnURLs(r, *peers); err != nil {
			return exit.Failed(err)
		}
		if len(r.Members) == 0 && (s.Given["name"] || r.Token+r.WALDir != "") {
			return exit.Usage("Error:  --initial-cluster is required with --name, --wal-dir and --initial-cluster-token; without all of them, the first start decides. " +
				"The log of a stopped member is named with --from-wal-dir")
		}
		if offsite.IsURL(r.File) && r.FromWALDir != "" {
			return exit.Usage("Error:  --from-wal-dir has no effect with a backup URL")
		}
		bucket, at, err := source.Open(words[0])
		if err != nil {
			return err
		}
		if bucket != nil {
			return restoreBucket(ctx, s.Console, bucket, at, r)
		}
		r.BumpByDefault = !s.Given["bump-index"]
		if err := r.Run(); err != nil {
			return exit.Failed(err)
		}
		return s.ShowLine(console.Object{"dataDir": r.DataDir}, "restored to "+r.DataDir)
	}
}

// checkOwnURLs refuses an --initial-advertise-peer-urls that --initial-cluster would override.
func checkOwnURLs(r backups.Restore, peerURLs string) error {
	alone := backups.Restore{Name: r.Name}
	if err := alone.Prepare("", peerURLs); err != nil || len(alone.Members) == 0 {
		return err
	}
	for _, m := range r.Members {
		if m.Name == r.Name && !slices.Equal(m.PeerURLs, alone.Members[0].PeerURLs) {
			return fmt.Errorf("--initial-advertise-peer-urls differs from the URLs that --initial-cluster gives to %s", r.Name)
		}
	}
	return nil
}

// DumpLog prints the entries of a member's log.
func DumpLog(f *flags.Set) session.Action {
	var o backups.Dump
	dir := directoryFlags(f)
	f.StringVar(&dir.DataDir, "data-dir", "", "`Directory` of the member, whose server may run.")
	f.Uint64Var(&o.Start, "start-index", 0, "Begin with this `entry` of the log.")
	f.StringVar(&o.Key, "key", "", "Only writes of this `key` and of what is below it.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if dir.DataDir == "" && len(words) == 1 {
			dir.DataDir = words[0]
		}
		if dir.DataDir == "" {
			return exit.Usage("Error:  --data-dir is required")
		}
		o.JSON = s.JSON()
		if err := dir.Dump(s.Out, o); err != nil {
			return exit.Failed(err)
		}
		return nil
	}
}
