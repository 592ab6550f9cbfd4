package enroll

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/host"
	"pando/internal/host/fsys"
	"pando/internal/member/membership"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
)

// Setup describes a member that is about to start.
type Setup struct {
	Config  *config.Config
	Disk    fsys.FS
	Network host.Network // is nil except in tests
	// Hosts returns the names and addresses under which the member may be reached now.
	Hosts func() []string
	// CanServe says what would keep the member from serving. It is asked before the cluster is.
	CanServe func() error
	// PeerClient has the peer certificates that the flags name, if the member is not self-managed.
	PeerClient func() (*http.Client, error)
	// CheckMounts is asked before a join replaces the certificates.
	CheckMounts func() error
	Logger      *zap.Logger
}

// Identity is a member's certificates, and its place in the cluster. A start calls one of Resume,
// Found and Join, then Certify, and then Begin. After that any goroutine may call the other methods.
type Identity struct {
	Dir     ca.Dir
	start   Setup
	damaged error             // why the state could not be read
	issuer  *x509.Certificate // the CA's; nil until the member has a readable one
	token   *Token            // of --join; nil if there is none, for the reason noToken
	noToken error
	ports   Ports
	newCA   bool // this start has made the CA

	mu      sync.Mutex // held while files in Dir are written, too
	state   state
	machine netaddr.Machine // as of the last call of Locate
	urls    membership.URLs // likewise
}

// Open reads what earlier starts have left, and changes nothing.
func Open(s Setup) (id *Identity, err error) {
	id = &Identity{Dir: DirOf(s.Config.DataDir), start: s}
	id.state, id.damaged = readState(id.Dir)
	id.token, id.noToken = ReadToken(s.Config.Enrollment.Join)
	id.issuer, err = id.Dir.Certificate(ca.CAPair)
	if errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	return id, nil
}

// Traces are what earlier starts have left beside the log.
type Traces struct {
	HasCA        bool
	Restored     bool  // the log was made from a backup, so the member may make a new CA
	Begun        bool  // the member has had a log
	Admitted     bool  // a cluster has given it a place, and it has not caught up
	ForeignToken bool  // the token of --join is not for its CA
	Damaged      error // Begun and Admitted are not known
}

// Traces returns them as they are now.
func (id *Identity) Traces() Traces {
	id.mu.Lock()
	defer id.mu.Unlock()
	_, noCA := os.Stat(id.Dir.CertFile(ca.CAPair))
	_, notRestored := os.Stat(id.restoredMark())
	return Traces{
		HasCA: noCA == nil, Restored: notRestored == nil, ForeignToken: id.hasForeignToken(),
		Begun: id.state.Begun, Admitted: id.state.Place != nil, Damaged: id.damaged,
	}
}

// Resume prepares a member that has data. One that was restored without a CA gets a new one.
func (id *Identity) Resume() (err error) {
	if id.Dir.MendCA() {
		id.start.Logger.Warn("ca.crt was damaged, and is restored from the copy in member.crt", zap.String("dir", string(id.Dir)))
	}
	id.issuer, err = id.Dir.Certificate(ca.CAPair)
	if errors.Is(err, fs.ErrNotExist) {
		return id.makeCA()
	}
	if err != nil {
		return fmt.Errorf("%w. Every member has the same ca.crt: copy it from another one", err)
	}
	if id.hasForeignToken() {
		id.start.Logger.Warn("the token of --join is for another cluster than this member's data, and is ignored unless that cluster accepts it")
	}
	return nil
}

// Found prepares the first member of a cluster. A CA that is there already is kept.
func (id *Identity) Found() error {
	id.state = state{}
	if given, _ := os.ReadDir(string(id.Dir)); len(given) > 0 {
		if _, err := id.Dir.Authority(); err != nil {
			return fmt.Errorf("%w. Give both ca.crt and ca.key, or move %s away to get a new CA", err, id.Dir)
		}
		id.start.Logger.Info("the cluster keeps the CA that was found", zap.String("dir", string(id.Dir)))
		return nil
	}
	return id.makeCA()
}

func (id *Identity) restoredMark() string { return filepath.Join(string(id.Dir), config.RestoredMark) }

func (id *Identity) makeCA() error {
	a, err := ca.New()
	if err != nil {
		return err
	}
	if err := id.Dir.Create(a, nil); err != nil {
		return err
	}
	id.newCA = true
	id.start.Logger.Info("made the cluster's CA", zap.String("dir", string(id.Dir)))
	return nil
}

// Join asks for a place, also if a start that crashed got one: that place may have been removed
// since, and asking again replaces it. It is used only if the token has become useless meanwhile.
func (id *Identity) Join(ctx context.Context) error {
	cfg := id.start.Config
	if err := errors.Join(id.start.CanServe(), canCreate(cfg.DataDir)); err != nil {
		return err
	}
	token, err := id.token, id.noToken
	var w *welcome
	if err == nil {
		w, err = newJoiner(token, id.start).join(ctx, cfg)
	}
	if err != nil && id.state.Place != nil && !id.state.Begun && (token == nil || refusesToken(err)) {
		id.start.Logger.Info("joining with the admission of an earlier start", zap.NamedError("token", err))
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot join: %w", cmp.Or(ctx.Err(), err))
	}
	a, err := ca.Parse(w.Certificate, w.Key)
	if err != nil {
		return fmt.Errorf("cannot join: the CA that the cluster sent: %w", err)
	}
	return id.settle(a, w)
}

// settle durably stores the CA, and the place that the member was given.
func (id *Identity) settle(a *ca.Authority, w *welcome) error {
	if err := id.start.CheckMounts(); err != nil {
		return err
	}
	id.state, id.urls.Peer = state{Place: &w.wirePlace}, w.peerURLs
	return id.Dir.Create(a, map[string][]byte{stateName: id.state.encode()})
}

// canCreate says why no file could be made in a directory that may not exist yet.
func canCreate(dir string) error {
	for {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return fsys.Writable(dir)
		}
		dir = filepath.Dir(dir)
	}
}

// Certify sees to it that the member has valid certificates.
func (id *Identity) Certify() (err error) {
	if id.issuer, err = id.Dir.Certificate(ca.CAPair); err != nil {
		return err
	}
	if err := id.renewAtStart(); err != nil {
		return err
	}
	if _, err := id.Dir.Authority(); err != nil { // or nobody would know until a renewal is due
		id.start.Logger.Warn("this member can neither renew its certificates nor admit a member: copy ca.key from another member",
			zap.Error(err))
	}
	if err := id.Dir.Protect(); err != nil {
		id.start.Logger.Warn("others can read a private key", zap.Error(err))
	}
	return nil
}

// Place is what the member was told when it joined. It is nil for the first member, and once the
// member has caught up.
func (id *Identity) Place() *peer.Place {
	id.mu.Lock()
	defer id.mu.Unlock()
	w := id.state.Place
	if w == nil {
		return nil
	}
	place := &peer.Place{Cluster: w.ClusterID, Old: w.Replaces, New: w.MemberID}
	for _, m := range w.Others {
		place.Others = append(place.Others, peer.Member{ID: m.ID, PeerURLs: m.URLs})
	}
	return place
}

// Ports are the bound ports of a member.
type Ports interface {
	// LocalEndpoint is the client URL for programs on this machine.
	LocalEndpoint(advertised []string) string
	ReloadCertificates()
}

// Begin records durably that the member has a log, and where clients on this machine reach it. It
// comes before the member talks to others.
func (id *Identity) Begin(ports Ports) error {
	id.ports = ports
	next := id.state
	next.Begun, next.Endpoint = true, ports.LocalEndpoint(id.start.Config.AdvertiseClient)
	_ = os.Remove(id.restoredMark()) // it is still there if the old CA was given
	if id.state.Begun {              // a member starts on a full disk, too
		id.remember(next)
		return nil
	}
	return id.save(next)
}

// remember replaces the state. It is durable unless the log has a warning.
func (id *Identity) remember(next state) {
	if err := id.save(next); err != nil {
		id.start.Logger.Warn("cannot record the member's place and address, by which `pando env` goes", zap.Error(err))
	}
}

// CaughtUp drops the Place: the log knows the members now.
func (id *Identity) CaughtUp() {
	id.mu.Lock()
	defer id.mu.Unlock()
	next := id.state
	next.Place = nil
	id.remember(next)
}
