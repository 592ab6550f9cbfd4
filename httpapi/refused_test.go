package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/test/harness/apitest"
)

func BenchmarkRefusedRequest(b *testing.B) {
	g := apitest.NewAuthRig(b)
	for _, who := range []string{"guest", "user"} {
		b.Run(who, func(b *testing.B) {
			r := httptest.NewRequest("GET", "/v2/keys/forbidden", nil)
			if who == "user" {
				r.SetBasicAuth("u", "upw")
			}
			b.ReportAllocs()
			for b.Loop() {
				w := httptest.NewRecorder()
				g.Handler.ServeHTTP(w, r)
				if w.Code != http.StatusUnauthorized {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}
