package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"

	backups "pando/backup"
	"pando/client"
	"pando/internal/cli/output"
	"pando/internal/cli/v3conn"
)

func backup(f *flags) action {
	keep := f.Int("keep", 0, "In a directory: remove all but this many `backups`, once the new one is complete. 0: keep all.")
	var old oldBackup
	old.define(f)
	return func(ctx context.Context, s *session, words []string) error {
		if old.asked() || s.etcdctl && len(words) == 0 {
			return old.run(s)
		}
		if len(words) != 1 || *keep < 0 {
			return usage("Error:  a destination is required: a file, a directory, or - for standard output")
		}
		snap, current, err := s.askForSnapshot(ctx)
		if err != nil {
			return err
		}
		snap.ReadCloser = &download{ReadCloser: snap.ReadCloser, size: snap.Size}
		defer snap.Close()
		if words[0] == "-" {
			return s.backupToPipe(snap, current)
		}
		to, dir := words[0], ""
		if info, err := os.Stat(to); err == nil && info.IsDir() || strings.HasSuffix(to, "/") {
			dir = to
			if err := backups.MakeDirDurably(dir); err != nil {
				return failPlainly(err)
			}
			to = filepath.Join(dir, backupName{time.Now(), snap.Index}.String())
		}
		report, err := s.backupToFile(snap, to)
		if err != nil {
			return failPlainly(err)
		}
		err = s.showBackup(s.out, to, report, current)
		if err != nil || dir == "" || *keep == 0 {
			return err
		}
		if !current {
			fmt.Fprintln(s.err, "warning: no older backup was removed")
			return nil
		}
		return removeOldBackups(to, *keep)
	}
}

// askForSnapshot returns a member's state. It is current if it has every write that was acknowledged
// before the call. Another state is returned with a warning, because it may be all that is left.
func (s *session) askForSnapshot(ctx context.Context) (_ *client.Snapshot, current bool, err error) {
	// The advertised URLs are not used: a server may send backups only to its loopback address.
	c, err := s.newClient()
	if err != nil {
		return nil, false, err
	}
	current = caughtUp(ctx, c)
	checked := c.Endpoints()[0]
	snap, err := c.Snapshot(ctx)
	if _, answered := errors.AsType[*client.Error](err); !answered && !s.noSync {
		err = noContact(err)
	}
	if err != nil {
		return nil, false, err
	}
	if sender := c.Endpoints()[0]; !current || sender != checked {
		fmt.Fprintf(s.err, "warning: this backup may lack the latest writes: "+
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

// probeKey is read for the sake of a read with a quorum. Any key would do.
const probeKey = "/_pando-backup"

// caughtUp moves the client to a member that has applied all that is committed, if there is one.
func caughtUp(ctx context.Context, c *client.Client) bool {
	_, err := c.Get(ctx, probeKey, client.GetOptions{Quorum: true})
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
// a broken connection leaves what was there before.
func (s *session) backupToFile(snap *client.Snapshot, name string) (found *backups.Contents, err error) {
	return found, backups.WriteDurably(name, func(w io.Writer) error {
		n, err := io.Copy(w, s.watchBytes("receiving", snap, snap.Size))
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
		found, err = backups.Verify(s.watchBytes("verifying", file, n), n)
		return err
	})
}

// backupToPipe verifies while it writes: whoever reads on the other side has to look at the exit status.
func (s *session) backupToPipe(snap *client.Snapshot, current bool) error {
	found, err := backups.Verify(io.TeeReader(snap, s.out), snap.Size)
	if err == nil {
		err = s.flush()
	}
	if err != nil {
		return failPlainly(err)
	}
	return s.showBackup(s.err, "-", found, current)
}

func (s *session) showBackup(to io.Writer, file string, c *backups.Contents, current bool) error {
	report := backupReport(c)
	report["file"], report["current"] = file, current
	return s.output.Println(to, report, file+" "+backupLine(c))
}

// backupReport is backupLine in JSON.
func backupReport(c *backups.Contents) output.Object {
	return output.Object{"index": c.Index, "keys": c.Keys, "bytes": c.Bytes, "v3Bytes": c.V3Bytes}
}

// backupLine is the line that `backup` prints.
func backupLine(c *backups.Contents) string {
	text := fmt.Sprintf("index=%d keys=%d bytes=%d", c.Index, c.Keys, c.Bytes)
	if c.V3Bytes > 0 {
		text += fmt.Sprintf(" v3-bytes=%d", c.V3Bytes)
	}
	return text
}

// watchBytes shows how far a reader is, on a terminal.
func (s *session) watchBytes(what string, r io.Reader, size int64) io.Reader {
	if s.errTerminal == nil || size < 1<<20 {
		return r
	}
	bar := progressbar.NewOptions64(size, progressbar.OptionSetWriter(s.errTerminal.raw), progressbar.OptionSetDescription(what),
		progressbar.OptionShowBytes(true), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	return io.TeeReader(r, bar)
}

// directoryFlags are those of commands that read a data directory.
func directoryFlags(f *flags) *backups.Directory {
	d := &backups.Directory{}
	f.StringVar(&d.WALDir, "wal-dir", "", "`Directory` of the log, if it was moved or etcd had --wal-dir.")
	return d
}

// oldBackup is `backup` as etcd's client has it: a copy of a data directory.
type oldBackup struct {
	from, to backups.Directory
	withV3   bool
}

func (o *oldBackup) define(f *flags) {
	f.StringVar(&o.from.DataDir, "data-dir", "", "As etcd's client: copy this `directory` of a server, which may run.")
	f.StringVar(&o.from.WALDir, "wal-dir", "", "`Directory` of its log, if that is elsewhere.")
	f.StringVar(&o.to.DataDir, "backup-dir", "", "`Directory` that the copy is made in; start a server there with --force-new-cluster.")
	f.StringVar(&o.to.WALDir, "backup-wal-dir", "", "Not supported: the log of the copy is inside it.")
	f.BoolVar(&o.withV3, "with-v3", false, "Ignored: the copy always has the keys of both APIs.")
}

func (o *oldBackup) asked() bool { return o.from.DataDir+o.to.DataDir != "" }

func (o *oldBackup) run(s *session) error {
	o.from.Warnings = s.err
	if o.from.DataDir == "" || o.to.DataDir == "" {
		return usage("Error:  --data-dir and --backup-dir are required")
	}
	if err := o.from.Copy(o.to); err != nil {
		return failPlainly(err)
	}
	return nil
}

func restore(f *flags) action {
	var r backups.Restore
	var source bucketFlags
	source.define(f)
	f.StringVar(&r.DataDir, "data-dir", "", "`Directory` that the member is made in. It has to be missing or empty.")
	f.StringVar(&r.WALDir, "wal-dir", "", "`Directory` of the log, if the server will have --wal-dir.")
	f.StringVar(&r.FromWALDir, "from-wal-dir", "", "`Directory` of the stopped member's log, if it was moved or etcd had --wal-dir.")
	f.StringVar(&r.Name, "name", "", "`Name` of this member in --initial-cluster.")
	cluster := f.String("initial-cluster", "", "All `members` of the new cluster, as name=URL,name=URL.")
	peers := f.String("initial-advertise-peer-urls", "", "`URLs` of this member; for a cluster of one they are enough.")
	f.StringVar(&r.Token, "initial-cluster-token", "", "`Text` that makes the IDs of this cluster differ; the same for all members.")
	f.BoolVar(&r.SkipHashCheck, "skip-hash-check", false, "Take a database without a hash, such as member/snap/db, or one with damaged values.")
	f.Uint64Var(&r.Bump, "bump-index", 0, "Let all indexes and the v3 revision jump ahead by `N`: clients that still know later ones read again.")
	f.Uint64Var(&r.BumpRevision, "bump-revision", 0, "Let the v3 revision alone jump ahead by `N`. As in etcdutl, it needs --mark-compacted.")
	f.BoolVar(&r.MarkCompacted, "mark-compacted", false, "Count all revisions before the jump as compacted: watches from there read again.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 1 || r.DataDir == "" {
			return usage("Error:  a file of `pando backup` or `etcdctl snapshot save` or a stopped member's directory, and --data-dir, are required")
		}
		r.File, r.Warnings = words[0], s.err
		r.Name = cmp.Or(r.Name, "default")
		if err := r.Prepare(*cluster, *peers); err != nil {
			return failPlainly(err)
		}
		if len(r.Members) == 0 && (s.given["name"] || r.Token+r.WALDir != "") {
			return usage("Error:  --initial-cluster is required with --name, --wal-dir and --initial-cluster-token; without all of them, the first start decides. " +
				"The log of a stopped member is named with --from-wal-dir")
		}
		bucket, at, err := source.open(words[0])
		if err != nil {
			return err
		}
		if bucket != nil {
			return s.restoreBucket(ctx, bucket, at, r)
		}
		if err := r.Run(); err != nil {
			return failPlainly(err)
		}
		return s.showLine(output.Object{"dataDir": r.DataDir}, "restored to "+r.DataDir)
	}
}

func dumpLog(f *flags) action {
	var o backups.Dump
	dir := directoryFlags(f)
	f.StringVar(&dir.DataDir, "data-dir", "", "`Directory` of the member, whose server may run.")
	f.Uint64Var(&o.Start, "start-index", 0, "Begin with this `entry` of the log.")
	f.StringVar(&o.Key, "key", "", "Only writes of this `key` and of what is below it.")
	return func(ctx context.Context, s *session, words []string) error {
		if dir.DataDir == "" && len(words) == 1 {
			dir.DataDir = words[0]
		}
		if dir.DataDir == "" {
			return usage("Error:  --data-dir is required")
		}
		o.JSON = s.json()
		if err := dir.Dump(s.out, o); err != nil {
			return failPlainly(err)
		}
		return nil
	}
}
