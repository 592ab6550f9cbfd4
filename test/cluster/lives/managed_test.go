//go:build long

package lives

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/config"
	"pando/test/harness/cluster"
	"pando/test/harness/timing"
)

// firstManagedSeed is the first seed whose cluster is made with --init and --join. In its stages,
// voters counts all members: the cluster itself decides which of them vote.
const firstManagedSeed = 20_000_000_000

// managedVoters is --voters, so the fourth member is a read replica.
const managedVoters = 3

// managedFlags make the cluster do within seconds what otherwise takes minutes or months.
var managedFlags = []string{
	fmt.Sprint("--voters=", managedVoters), "--replace-after=2s", "--cert-lifetime=21s",
	"--backup-every=300ms", "--backup-keep=2",
}

var managedSteps = append(
	named("write", "replace the lease", "expire", "compact", "switch the share",
		"kill one", "kill all", "lag", "switch snapshots", "catch up by snapshot"),
	step{"join", 10, (*life).joinOne, stage.canGrow, func(s *stage) { s.voters++ }},
	step{"lose a disk", 5, (*life).loseDisk, stage.canLoseOne, nil},
	step{"replace a dead voter", 8, (*life).replaceDeadVoter, func(s stage) bool { return s.voters > managedVoters }, nil},
	step{"renew certificates", 3, (*life).renewCertificates, nil, nil},
	step{"keep a scheduled backup", 5, (*life).keepScheduledBackup, nil, func(s *stage) { s.backup = true }},
	step{"restore with a new CA", 3, func(l *life) { l.restoreManaged(false) }, stage.hasBackup, nil},
	step{"restore with the old CA", 3, func(l *life) { l.restoreManaged(true) }, stage.hasBackup, nil},
)

func (s stage) hasBackup() bool { return s.backup }

func managedPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, managed: true, voters: pick(r, []int{1, 3, 3}), snapshots: r.IntN(2) == 0}
	return randomPlan(seed, r, managedSteps, now)
}

func (m *member) pki(name string) string { return filepath.Join(m.Dir, config.CertificateDir, name) }

// asRoot is how a client connects that has root's certificate from the member's own directory.
func (l *life) asRoot(m *cluster.Member) *tls.Config {
	// The data directory is alone in its parent, and its name may change with the host's.
	pattern := filepath.Join(filepath.Dir(m.Dir), "*", config.CertificateDir)
	return &tls.Config{RootCAs: l.ca, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		found, _ := filepath.Glob(pattern)
		dir := append(found, pattern)[0]
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "root.crt"), filepath.Join(dir, "root.key"))
		return &pair, err
	}}
}

// found starts the first member with --init, and lets the others join at once.
func (l *life) found() {
	first, others := l.members[0], l.members[1:]
	first.enrollment = "--init"
	l.launch(first)
	l.await("the CA", func() error {
		text, err := os.ReadFile(first.pki("ca.crt"))
		l.ca.AppendCertsFromPEM(text) // no client has connected yet
		return err
	})
	l.await(first.Name+" to serve", first.healthy)
	l.targets.Store(&[]*member{first})
	l.enroll(others...)
	l.avoid(nil)
}

// enroll starts members with a new token, and waits until the cluster has chosen its voters.
func (l *life) enroll(members ...*member) {
	l.giveToken(members...)
	l.start(members...)
	l.ask("the voters to be chosen", l.compareManaged)
}

func (l *life) giveToken(members ...*member) {
	var token string
	l.ask("a token", func(m *member) (err error) {
		if m.Host != nil {
			token, err = m.Host.Try(l.binary(m.program).Path + " token")
		} else {
			token, err = l.output(m.program, "token", "--data-dir", m.Dir)
		}
		return err
	})
	for _, m := range members {
		m.enrollment = "--join=" + strings.TrimSpace(token)
	}
}

func (l *life) joinOne() { l.admit(l.newMember(l.cluster.Spare())) }

func (l *life) admit(m *member) {
	l.cluster.Added(m.Member)
	l.members = append(l.members, m)
	l.enroll(m)
	l.avoid(nil)
}

// loseDisk lets a member, which may be the first, come back with its name and an empty directory.
func (l *life) loseDisk() {
	m := pick(l.random, l.members)
	l.note("%s", m.Name)
	before := l.id(m)
	l.avoid(m)
	l.kill(m)
	m.Wipe()
	l.enroll(m)
	l.avoid(nil)
	l.ask("a new ID for "+m.Name, func(other *member) error {
		id, err := other.idOf(m)
		if id == before {
			return fmt.Errorf("it still has %x", id)
		}
		return err
	})
}

// replaceDeadVoter kills a voter until the replica has its place. The cluster then has to survive
// the loss of a second voter. The first comes back as a replica.
func (l *life) replaceDeadVoter() {
	var voting []*member
	l.ask("the voters", func(m *member) (err error) {
		voting, err = l.voting(m)
		return errors.Join(err, l.compareManaged(m))
	})
	dead := pick(l.random, voting)
	l.note("%s", dead.Name)
	l.avoid(dead)
	l.kill(dead)
	for _, m := range without(l.members, dead) {
		l.await(m.Name+" to see "+dead.Name+" replaced", func() (err error) {
			if voting, err = l.voting(m); err == nil && (len(voting) != managedVoters || slices.Contains(voting, dead)) {
				err = fmt.Errorf("%d vote", len(voting))
			}
			return err
		})
	}
	second := pick(l.random, voting)
	l.targets.Store(new(without(without(l.members, dead), second)))
	l.kill(second)
	l.awaitWrites(3)
	l.start(second, dead)
	l.avoid(nil)
}

// voting lists the voters according to a member.
func (l *life) voting(according *member) (all []*member, err error) {
	r, err := according.MemberList(l.ctx, &pb.MemberListRequest{})
	for _, listed := range r.GetMembers() {
		i := slices.IndexFunc(l.members, func(m *member) bool { return slices.Contains(listed.PeerURLs, m.PeerURL) })
		if i >= 0 && !listed.IsLearner {
			all = append(all, l.members[i])
		}
	}
	return all, err
}

// compareManaged expects as many voters as an odd number allows, and nobody in without a certificate.
func (l *life) compareManaged(m *member) error {
	if !l.stage.managed {
		return nil
	}
	voting, err := l.voting(m)
	if want := min((len(l.members)-1)|1, managedVoters); err == nil && len(voting) != want {
		err = fmt.Errorf("%d of %d members vote, want %d", len(voting), len(l.members), want)
	}
	stranger := &http.Client{Timeout: attempt, Transport: transportTo(m.Member, &tls.Config{RootCAs: l.ca})}
	defer stranger.CloseIdleConnections()
	if r, failed := stranger.Get(m.Endpoint + "/v2/keys/"); failed == nil {
		if r.Body.Close(); r.StatusCode == http.StatusOK {
			l.t.Fatalf("%s shows its keys to a client without a certificate", m.Name)
		}
	}
	return err
}

// renewCertificates waits until each member presents a certificate that it has not before.
func (l *life) renewCertificates() {
	first := map[*member]*x509.Certificate{}
	l.await("new certificates", func() (pending error) {
		for _, m := range l.members {
			shown, err := l.certificateOf(m)
			if err != nil {
				return err
			}
			first[m] = cmp.Or(first[m], shown)
			if shown.Equal(first[m]) {
				pending = fmt.Errorf("%s keeps the one that ends at %v", m.Name, shown.NotAfter)
			}
		}
		timing.Hold(10 * pace) // handshakes are expensive
		return pending
	})
	l.crash(pick(l.random, l.members)) // the others have to connect to it anew
}

// certificateOf returns what a member presents on a new connection.
func (l *life) certificateOf(m *member) (*x509.Certificate, error) {
	c := &http.Client{Timeout: attempt, Transport: transportTo(m.Member, l.asRoot(m.Member))}
	defer c.CloseIdleConnections()
	r, err := c.Get(m.Endpoint + "/version")
	if err != nil {
		return nil, err
	}
	return r.TLS.PeerCertificates[0], r.Body.Close()
}

var backedUp = regexp.MustCompile(`\npando_backup_last_success_timestamp_seconds .*`)

// newestBackup returns "" if there is none.
func (m *member) newestBackup() string {
	files, _ := filepath.Glob(filepath.Join(m.backups, "pando-*.snap"))
	return slices.Max(append(files, ""))
}

// keepScheduledBackup copies a backup that a member, which may be a replica, has begun under load.
func (l *life) keepScheduledBackup() {
	m := pick(l.random, l.members)
	l.note("of %s", m.Name)
	l.backUpBy(func(to string) {
		rounds := map[string]bool{}
		l.await("a backup of "+m.Name, func() error {
			r, err := m.request(http.MethodGet, "/metrics", "")
			if err != nil {
				return err
			}
			if rounds[string(backedUp.Find(r.Body))] = true; len(rounds) < 3 {
				return errors.New("no round has begun and ended yet")
			}
			return os.Link(m.newestBackup(), to)
		})
	})
	key, errKey := os.ReadFile(m.pki("ca.key"))
	saved, err := os.ReadFile(l.backup.file)
	if err := errors.Join(errKey, err); err != nil {
		l.t.Fatal(err)
	}
	if strings.Contains(string(saved), strings.Split(string(key), "\n")[2]) {
		l.t.Fatal("the CA's key is in a backup")
	}
}

// restoreManaged loses all members, restores the first of a new cluster, and lets the others join it.
func (l *life) restoreManaged(oldCA bool) {
	l.stopWriters()
	l.kill(l.members...)
	old, trusted := l.members[0], l.ca
	l.newCluster()
	l.foundRestored(old, trusted, oldCA)
}

// foundRestored is found from the backup. The old cluster's CA is trusted, and in old's directory.
func (l *life) foundRestored(old *member, trusted *x509.CertPool, oldCA bool) {
	first := l.members[0]
	err := l.command(current, "restore", l.backup.file, "--data-dir", first.Dir, "--bump-index", "0")
	if oldCA {
		err = errors.Join(err, os.MkdirAll(first.pki(""), 0o700),
			os.Link(old.pki("ca.crt"), first.pki("ca.crt")), os.Link(old.pki("ca.key"), first.pki("ca.key")))
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.model = l.backup.model
	l.beginRestored(false)
	l.found()
	if l.ca.Equal(trusted) != oldCA {
		l.t.Fatalf("the restored cluster has the old CA: %t", !oldCA)
	}
	l.adoptRestored()
}
