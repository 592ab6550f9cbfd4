package httpapi

import (
	"net/http"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/keysapi"
)

var (
	GuardConnections = guardConnections
	IsUnclean        = isUnclean
)

// KeysOf returns the keys API of a handler that New has returned.
func KeysOf(h http.Handler) *keysapi.Handler { return h.(*handler).keys }

// RouterOf returns the router of a handler that New has returned.
func RouterOf(h http.Handler) chi.Routes { return h.(*handler).router.(chi.Routes) }
