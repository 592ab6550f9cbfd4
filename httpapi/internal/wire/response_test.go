package wire_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"pando/httpapi/internal/wire"
)

func TestWriteJSONObeysOmitzero(t *testing.T) {
	var document struct {
		Lines []string  `json:"lines,omitzero"`
		Time  time.Time `json:"time,omitzero"`
	}
	w := httptest.NewRecorder()
	wire.WriteJSON(w, http.StatusOK, document)
	if got := w.Body.String(); got != "{}\n" {
		t.Errorf("the response is %q, want an empty object", got)
	}
}
