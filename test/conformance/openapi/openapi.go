// Package openapi checks responses against docs/openapi.yaml, with the validator kin-openapi.
package openapi

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"pando/docs"
	"pando/test/conformance/rawhttp"
)

// description is stricter than the file: it refuses fields that the file does not describe. The file
// allows them, so that generated clients keep working with later releases.
var description = sync.OnceValues(func() (*openapi3.T, error) {
	text, err := docs.Files.ReadFile("openapi.yaml")
	if err != nil {
		return nil, err
	}
	api, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return nil, err
	}
	for _, schema := range api.Components.Schemas {
		schema.Value.AdditionalProperties.Has = new(false)
	}
	return api, api.Validate(context.Background())
})

// template returns the description's name for a path, or "" if the path is outside its scope.
// Routers for OpenAPI do not accept the unescaped slashes that most clients send in a key.
func template(method, path string) string {
	switch path {
	case "/v2/txn", "/v2/members", "/health", "/livez", "/readyz":
		return path
	case "/v2/keys", "/v2/members/leader":
		if method == http.MethodGet {
			return path
		}
	}
	switch {
	case strings.HasPrefix(path, "/v2/keys/"):
		return "/v2/keys/{key}"
	case strings.HasPrefix(path, "/v2/raw/"):
		return "/v2/raw/{key}"
	case strings.HasPrefix(path, "/v2/members/") && (method == http.MethodPut || method == http.MethodDelete):
		return "/v2/members/{id}"
	}
	return ""
}

// Check returns an error if the description does not allow a response. It ignores other routes,
// malformed URLs, OPTIONS, redirects, refused methods and requests that got no response.
func Check(method, target string, reply rawhttp.Reply) error {
	api, err := description()
	if err != nil {
		return err
	}
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil
	}
	path := template(method, u.Path)
	_, redirected := reply.Get("location")
	if path == "" || method == http.MethodOptions || redirected || reply.Status == 0 || reply.Status == http.StatusMethodNotAllowed {
		return nil
	}
	item := api.Paths.Value(path)
	if item == nil || item.Operations()[method] == nil {
		return fmt.Errorf("openapi.yaml lacks %s %s", method, path)
	}
	err = validate(&openapi3filter.RequestValidationInput{
		Request: &http.Request{Method: method, URL: u},
		Route:   &routers.Route{Spec: api, Path: path, PathItem: item, Method: method, Operation: item.GetOperation(method)},
	}, reply)
	if err != nil {
		return fmt.Errorf("openapi.yaml does not allow status %d and %.200q for %s %.200s: %w", reply.Status, reply.Body, method, target, err)
	}
	return nil
}

// validate checks each line of a watch as a response of its own.
func validate(request *openapi3filter.RequestValidationInput, reply rawhttp.Reply) error {
	input := openapi3filter.ResponseValidationInput{
		RequestValidationInput: request, Status: reply.Status, Header: http.Header{},
		Options: &openapi3filter.Options{IncludeResponseStatus: true},
	}
	for _, h := range reply.Header {
		input.Header.Add(h.Name, h.Value)
	}
	bodies := [][]byte{reply.Body}
	if strings.HasPrefix(request.Route.Path, "/v2/keys") && request.Request.URL.Query().Has("wait") {
		complete := reply.Body[:bytes.LastIndexByte(reply.Body, '\n')+1]
		bodies = slices.Collect(bytes.Lines(complete))
	}
	for _, body := range bodies {
		if err := openapi3filter.ValidateResponse(context.Background(), input.SetBodyBytes(body)); err != nil {
			return err
		}
	}
	return nil
}
