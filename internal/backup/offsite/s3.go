package offsite

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const (
	// partSize is the least that S3 allows. An upload has one part in memory.
	partSize = 5 << 20
	maxParts = 10000
	// partAttempts is how often each request of an upload in parts is tried.
	partAttempts = 5
	// maxIdleSteps is how many pages and repeated names in a row a listing may have without a new name.
	// A correct store sends empty pages while it skips deleted versions. A page has up to 1,000 names.
	maxIdleSteps = 2500
)

// s3 is the store of an s3: URL.
type s3 struct {
	client *minio.Client // its callers retry
	// multipart retries by itself, because a caller could only begin again with the first part.
	multipart *minio.Client
	bucket    string
	prefix    string // empty, or it ends with a slash
}

// newS3 sends no request.
func newS3(l location) (*s3, error) {
	if err := s3utils.CheckValidBucketName(l.bucket); err != nil {
		return nil, fmt.Errorf("%w: %w", errURL, err)
	}
	given := cmp.Or(l.parameters.Get("endpoint"), variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"))
	endpoint, err := parseEndpoint(cmp.Or(given, "s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	transport := newTransport(min(10*l.every, 30*time.Second))
	who := credentials.New(staticCredentials{})
	if l.parameters.Get("auth") == "role" {
		who = credentials.New(newRoleCredentials(transport))
	}
	options := minio.Options{
		Creds: who, Secure: endpoint.Scheme == "https",
		Region:       cmp.Or(l.parameters.Get("region"), variable("AWS_REGION", "AWS_DEFAULT_REGION")),
		BucketLookup: addressings[l.parameters.Get("addressing")],
		Transport:    provingTransport{transport},
		MaxRetries:   1,
	}
	s := &s3{bucket: l.bucket, prefix: strings.TrimLeft(l.prefix+"/", "/")}
	if s.client, err = minio.New(endpoint.Host, &options); err != nil {
		return nil, err
	}
	options.MaxRetries = partAttempts
	s.multipart, err = minio.New(endpoint.Host, &options)
	if err != nil {
		return nil, err
	}
	// By default the library turns each name of AWS into a dual-stack name, which bypasses private endpoints.
	dualStack := given == "" || strings.Contains(endpoint.Host, "dualstack")
	s.client.SetS3EnableDualstack(dualStack)
	s.multipart.SetS3EnableDualstack(dualStack)
	return s, nil
}

// addressings are the values of that parameter. Without it, the library chooses by the endpoint.
var addressings = map[string]minio.BucketLookupType{
	"virtual": minio.BucketLookupDNS, "path": minio.BucketLookupPath,
}

func parseEndpoint(text string) (*url.URL, error) {
	if strings.Contains(text, "@") {
		return nil, errCredentialsInURL
	}
	if !IsURL(text) {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.RequestURI() != "/" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, errors.New("the endpoint of the backup URL must be https://HOST[:PORT] or http://HOST[:PORT]")
	}
	return u, nil
}

// newTransport limits how long no byte may move. A limit on whole requests would fail a large
// object on a slow link.
func newTransport(patience time.Duration) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn, patience}, nil
	}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: dial,
		IdleConnTimeout: patience / 2, DisableCompression: true,
	}
}

type watchedConn struct {
	net.Conn
	patience time.Duration
}

func (c watchedConn) Read(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // if it fails, so does Read
	return c.Conn.Read(b)
}

func (c watchedConn) Write(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience))
	return c.Conn.Write(b)
}

var errUnknownCA = errors.New("the store's certificate is from a CA that this machine does not " +
	"trust: set SSL_CERT_FILE to a file with that CA's certificate, or on macOS trust the CA in the keychain")

var errEndlessListing = errors.New("the store's listing does not end, although it brings no new names: " +
	"check that the store, and any proxy before it, supports the continuation tokens of ListObjectsV2")

// explain leaves out the text of an answer, in which a store may repeat the request's credentials.
func (s *s3) explain(err error) error {
	answer := minio.ToErrorResponse(err)
	switch code := answer.Code; {
	case err == nil:
		return nil
	case errors.Is(err, errNoCredentials), errors.Is(err, errEndlessListing):
		return &storeError{err, true}
	case errors.Is(err, errNotAStore), errors.Is(err, errNoRole):
		return &storeError{err, false}
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return &storeError{errUnknownCA, false}
	case code == "":
		return &storeError{fmt.Errorf("the store does not answer: %w", err), false}
	case code == "NoSuchKey":
		return errMissing
	case code == "NoSuchBucket":
		return &storeError{fmt.Errorf("the bucket %s does not exist: create it, or fix the URL", s.bucket), true}
	case code == "RequestTimeTooSkewed":
		return &storeError{errors.New("this machine's clock differs too much from the store's"), false}
	case code == "AuthorizationHeaderMalformed", code == "PermanentRedirect":
		return &storeError{fmt.Errorf("the store answers %s: check the region in the URL", code), false}
	case code == "AccessDenied":
		return &storeError{errors.New("access denied: check the credentials and their permissions"), true}
	case answer.StatusCode == http.StatusForbidden, answer.StatusCode == http.StatusUnauthorized:
		return &storeError{fmt.Errorf("the store refuses the credentials (%s)", code), true}
	}
	return &storeError{fmt.Errorf("the store answers with status %d (%s)", answer.StatusCode, answer.Code), false}
}

func (s *s3) list(ctx context.Context, folder, after string) (names []string, err error) {
	prefix := s.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	options := minio.ListObjectsOptions{Prefix: prefix}
	if after != "" {
		options.StartAfter = prefix + after
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var steps atomic.Int64 // since the last new name
	step := func() {
		if steps.Add(1) > maxIdleSteps {
			cancel(errEndlessListing)
		}
	}
	// The library shows no pages, but each page takes a connection.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) { step() }})
	seen := map[string]bool{}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if object.Err != nil {
			return nil, s.explain(cmp.Or(context.Cause(ctx), object.Err))
		}
		if !strings.HasPrefix(object.Key, prefix) {
			return nil, s.explain(fmt.Errorf("a listing has names from outside %s, so %w", prefix, errNotAStore))
		}
		if seen[object.Key] {
			step()
			continue
		}
		seen[object.Key] = true
		steps.Store(0)
		names = append(names, strings.TrimPrefix(object.Key, prefix))
	}
	return names, s.explain(context.Cause(ctx)) // the loop ends early without saying so
}

func (s *s3) get(ctx context.Context, name string) (io.ReadCloser, error) {
	core := minio.Core{Client: s.client}
	body, _, _, err := core.GetObject(ctx, s.bucket, s.prefix+name, minio.GetObjectOptions{})
	code := minio.ToErrorResponse(err).Code
	if code == "InvalidObjectState" || code == "AccessDenied" || strings.HasPrefix(code, "KMS.") {
		return nil, fmt.Errorf("%w (%s): it may be archived, or the credentials may not read it",
			errRefused, code)
	}
	return body, s.explain(err)
}

// put sends plain bodies: some stores keep chunk signatures and trailing checksums as data.
func (s *s3) put(ctx context.Context, name string, content *io.SectionReader) error {
	client := s.client
	if content.Size() > partSize {
		client = s.multipart
	}
	_, err := client.PutObject(ctx, s.bucket, s.prefix+name, content, content.Size(), minio.PutObjectOptions{
		SendContentMd5: true, DisableContentSha256: true,
		PartSize: uint64(max(partSize, content.Size()/maxParts+1)),
	})
	return s.explain(err)
}

func (s *s3) remove(ctx context.Context, name string) error {
	return s.explain(s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
}
