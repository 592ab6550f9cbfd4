package offsite

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// errNotAStore is a response that proves nothing about the bucket, such as a maintenance page.
var errNotAStore = errors.New("the response is not that of an S3 store: " +
	"check the endpoint and addressing in the URL, and any proxy before the store")

// ageIntro begins each object.
const ageIntro = "age-encryption.org/"

// provingTransport passes on only responses that are recognizably a store's. The library takes any
// XML for an empty listing, any 404 for a missing object, and any 200 for a finished upload.
type provingTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t provingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body := bufio.NewReader(resp.Body)
	head, err := body.Peek(body.Size())
	if err == nil || err == io.EOF {
		err = checkResponse(r, resp, head)
	}
	if err != nil {
		_ = resp.Body.Close()
		return nil, err
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	return resp, nil
}

// checkResponse judges a response by the head of its body.
func checkResponse(r *http.Request, resp *http.Response, head []byte) error {
	query, proven := r.URL.Query(), false
	switch status := resp.StatusCode; {
	case status == http.StatusNotFound, status == http.StatusForbidden: // these can condemn one object
		proven = rootElement(head) == "Error"
	case status >= http.StatusMultipleChoices: // the request fails, whoever has responded
		proven = true
	case r.Method == http.MethodPut:
		proven = resp.Header.Get("ETag") != ""
	case r.Method == http.MethodDelete:
		proven = status == http.StatusNoContent
	case r.Method == http.MethodPost: // an upload in parts, which is read back
		proven = true
	case query.Has("list-type"):
		proven = rootElement(head) == "ListBucketResult"
	case query.Has("location"): // stores differ in the root element, and the next response is judged too
		root := rootElement(head)
		proven = root != "" && !strings.EqualFold(root, "html")
	default: // an object, which keeps its type if its content is damaged
		proven = bytes.HasPrefix(head, []byte(ageIntro)) ||
			strings.HasSuffix(resp.Header.Get("Content-Type"), "/octet-stream")
	}
	if !proven {
		return fmt.Errorf("a %s request got status %d, but %w", r.Method, resp.StatusCode, errNotAStore)
	}
	return nil
}

// rootElement returns the name of the first element in an XML document, or "".
func rootElement(head []byte) string {
	decoder := xml.NewDecoder(bytes.NewReader(head))
	for {
		token, err := decoder.Token()
		if err != nil {
			return ""
		}
		if start, ok := token.(xml.StartElement); ok {
			return start.Name.Local
		}
	}
}
