package httpapi

import (
	"net/http"
	"sync"

	"pando/docs"
)

// openAPI is read once, so that all responses share one copy. The file is built in.
var openAPI = sync.OnceValue(func() []byte {
	text, _ := docs.Files.ReadFile("openapi.yaml")
	return text
})

func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openAPI()) // the client may have left
}
