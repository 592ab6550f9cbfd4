package httpserver

import (
	"io"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"

	"pando/internal/network/httpconn"
)

// Each of these responses always has more to do, and there are more of them than workers. None may keep
// an unrelated response from being written.
func TestBusyResponsesLeaveWorkersToOthers(t *testing.T) {
	for name, work := range map[string]func(w *response, over <-chan struct{}){
		"a backlog": func(w *response, _ <-chan struct{}) {
			for !w.Yields(10) {
				runtime.Gosched()
			}
		},
		"a long message": func(w *response, over <-chan struct{}) {
			if !w.Yields(1 << 20) {
				<-over
			}
		},
		"a wake during each turn": func(w *response, _ <-chan struct{}) { w.Waker()() },
	} {
		t.Run(name, func(t *testing.T) {
			crowd := runtime.GOMAXPROCS(0) + 1
			wakers, over := make(chan func(), crowd+1), make(chan struct{})
			var begun, ended atomic.Bool
			g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				parking, isBusy := w.(httpconn.ParkingWriter), r.URL.Path == "/busy"
				wakers <- parking.Waker()
				parking.Park(func(w http.ResponseWriter) bool {
					if !isBusy {
						return begun.Load()
					}
					if ended.Load() {
						return true
					}
					if begun.Load() {
						work(w.(*response), over)
					}
					return false
				}, func() {})
			}), Options{})
			defer close(over)
			defer ended.Store(true)
			open := func(path string) io.Reader {
				c := g.dial()
				c.send(get(path))
				return c.head().Body
			}
			for range crowd {
				open("/busy")
			}
			unrelated := open("/unrelated")
			g.eventually("all are parked", func() bool { return g.parked() == crowd+1 })
			begun.Store(true)
			for range crowd + 1 {
				(<-wakers)()
			}
			if _, err := io.ReadAll(unrelated); err != nil {
				t.Error(err)
			}
		})
	}
}
