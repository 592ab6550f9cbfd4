package v3

import pb "go.etcd.io/etcd/api/v3/etcdserverpb"

// nextRecheck returns a channel that is closed when all streams have to check the rights of their watches.
func (c *core) nextRecheck() <-chan struct{} { return *c.recheckDue.Load() }

// RecheckWatches ends the watches whose users have lost their rights. It does not wait for that.
func (s *Server) RecheckWatches() {
	due := s.recheckDue.Swap(new(make(chan struct{})))
	close(*due)
}

// recheck cancels the stream's watches that the present rules refuse.
func (w *watches) recheck() error {
	if w.feed.source == nil { // open checks them
		return nil
	}
	for _, watch := range w.byID {
		if !w.s.options.Guard.Outdated(watch.permit.at) {
			continue
		}
		probe := *watch // the watch keeps its old permit, because this check leaves its history out
		refusal := w.s.authorizer.mayWatch(w.stream.Context(), &probe, 0)
		if refusal == nil {
			continue
		}
		if err := w.refuse(watch, &pb.WatchResponse{Header: w.s.header(0), WatchId: watch.id}, refusal); err != nil {
			return err
		}
	}
	return nil
}

// refuse ends a running watch, and sends the reason in r.
func (w *watches) refuse(watch *watcher, r *pb.WatchResponse, refusal error) error {
	w.remove(watch)
	w.logRefusal(watch.key, refusal)
	r.Canceled, r.CancelReason = true, refusal.Error()
	return w.send(r)
}
