package httpapi

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"go.uber.org/zap"

	"pando/internal/guard/access"
	"pando/internal/host/pace"
	"pando/internal/ports/ability"
)

const snapshotRoute = "/v2/snapshot"

// Backup is a consistent state of everything, on its way to a client as the bytes of a .snap file.
type Backup interface {
	// Index is the etcd index of that state.
	Index() uint64
	// Size is how many bytes WriteTo writes.
	Size() int64
	WriteTo(w io.Writer) (int64, error)
	// Close lets go of that state.
	Close() error
}

// serveSnapshot sends all keys, hidden ones too, with users, roles and the hashes of their passwords: to the role root alone
// or, where authentication is off, to this machine alone, unless RemoteBackups opens it.
func (h *handler) serveSnapshot(w http.ResponseWriter, r *http.Request) error {
	if !h.Guard.Now().Any() && !h.RemoteBackups && !fromThisMachine(r) {
		writeMessage(w, http.StatusForbidden, "while authentication is off, a snapshot is only sent to the machine of the server; "+
			"--remote-backups opens it to everybody who can reach this port")
		return nil
	}
	v := h.server.View()
	b, err := h.Backup()
	if err != nil {
		return err
	}
	defer func() {
		if err := b.Close(); err != nil {
			h.Logger.Warn("cannot release a snapshot", zap.Error(err))
		}
	}()
	// Passwords may have been switched on since the request was admitted.
	if _, _, err := h.authorizeRoute(w, r, access.RouteOf(snapshotRoute)); err != nil {
		return err
	}
	header, index := w.Header(), decimal(b.Index())
	header["Content-Type"] = []string{"application/octet-stream"}
	header["Content-Length"] = []string{strconv.FormatInt(b.Size(), 10)}
	header["Content-Disposition"] = []string{`attachment; filename="pando-` + index + `.snap"`}
	header["X-Etcd-Index"] = []string{index}
	header["X-Etcd-Cluster-Id"] = h.clusterID
	if r.Method == http.MethodHead {
		return nil
	}
	if b, ok := b.(ability.GrowingBackup); ok {
		defer h.Budget.Account(r.Context()).CutWhen("it reads a backup too slowly", b.Outgrown)()
	}
	w, release := h.pin(w, r, v, "/", b.Size())
	defer release()
	if _, err := b.WriteTo(&paced{w: w}); err != nil {
		h.Logger.Info("a client did not read the whole snapshot", zap.String("remote", r.RemoteAddr), zap.Error(err))
		panic(http.ErrAbortHandler) // it must not look whole
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	return nil
}

// fromThisMachine reports whether nobody else can have asked. A proxy on this machine may speak for anybody.
func fromThisMachine(r *http.Request) bool {
	from := clientOf(r)
	return !isForwarded(r) && (from == unixClient || isOwnAddress(net.ParseIP(from)))
}

func isOwnAddress(ip net.IP) bool {
	own, _ := net.InterfaceAddrs() // if they cannot be listed, loopback has to do
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// paced gives each piece of a response its deadline.
type paced struct {
	w        http.ResponseWriter
	schedule pace.Schedule
}

func (p *paced) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, pace.MaxUnsent) {
		// The error is ignored, because only connections support deadlines.
		_ = http.NewResponseController(p.w).SetWriteDeadline(p.schedule.Next(len(piece), paceTimeout))
		n, err := p.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
