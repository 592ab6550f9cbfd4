package admin

import (
	"net/http"
	"strconv"
	"time"

	"go.uber.org/zap"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/network/netaddr"
	"pando/snapshot"
)

// Snapshots serves /v2/snapshot.
type Snapshots struct {
	Take      func() (snapshot.Backup, error)
	Remote    bool // any machine may ask while authentication is off
	Gate      *gate.Gate
	ClusterID uint64
}

// Serve sends all keys, hidden ones too, with users, roles and the hashes of their passwords: to the role root alone
// or, where authentication is off, to this machine alone, unless Remote opens it.
func (s *Snapshots) Serve(w http.ResponseWriter, r *http.Request) error {
	if !s.Gate.Guard.Now().Any() && !s.Remote && !netaddr.FromThisMachine(r.RemoteAddr, r.Header.Values) {
		wire.WriteMessage(w, http.StatusForbidden, "while authentication is off, a snapshot is only sent to the machine of the server; "+
			"--remote-backups opens it to everybody who can reach this port")
		return nil
	}
	v := s.Gate.Server.View()
	b, err := s.Take()
	if err != nil {
		return err
	}
	defer func() {
		if err := b.Close(); err != nil {
			s.Gate.Logger.Warn("cannot release a snapshot", zap.Error(err))
		}
	}()
	// Passwords may have been switched on since the request was admitted.
	if err := s.Gate.AuthorizeOperator(w, r); err != nil {
		return err
	}
	header, index := w.Header(), wire.Decimal(b.Index())
	header["Content-Type"] = []string{"application/octet-stream"}
	header["Content-Length"] = []string{strconv.FormatInt(b.Size(), 10)}
	header["Content-Disposition"] = []string{`attachment; filename="pando-` + index + `.snap"`}
	header["X-Etcd-Index"] = []string{index}
	setClusterID(w, s.ClusterID)
	if r.Method == http.MethodHead {
		return nil
	}
	defer s.Gate.Budget.Account(r.Context()).CutWhen("it reads a backup too slowly", b.Outgrown)()
	w, release := s.Gate.Pin(w, r, v, "/", b.Size())
	defer release()
	if _, err := b.WriteTo(&paced{w: w}); err != nil {
		s.Gate.Logger.Info("a client did not read the whole snapshot", zap.String("remote", r.RemoteAddr), zap.Error(err))
		panic(http.ErrAbortHandler) // it must not look whole
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	return nil
}
