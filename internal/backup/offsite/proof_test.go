package offsite

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"pando/test/harness/must"
)

// responding starts a server that gives one response to every request.
func responding(t *testing.T, status int, contentType, body string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// storeAt opens a store in a region, or with "" one that is asked for its region.
func storeAt(t *testing.T, endpoint, region string) *s3 {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	parameters := url.Values{"endpoint": {endpoint}, "region": {region}}
	s, err := newS3(location{bucket: "bucket", prefix: "/prod", every: time.Minute, parameters: parameters})
	must.Succeed(t, err)
	return s
}

func TestStrangersResponseSaysNothingAboutTheBucket(t *testing.T) {
	const page = "<html><body>Back soon</body></html>"
	for name, endpoint := range map[string]string{
		"a page":             responding(t, 200, "text/html", page),
		"a page with 404":    responding(t, 404, "text/html", page),
		"a page with 403":    responding(t, 403, "text/html", page),
		"an empty 200":       responding(t, 200, "text/plain", ""),
		"an empty 404":       responding(t, 404, "text/plain", ""),
		"JSON":               responding(t, 200, "application/json", "{}"),
		"a list of buckets":  responding(t, 200, "application/xml", "<ListAllMyBucketsResult/>"),
		"another's listings": responding(t, 200, "application/xml", "<ListBucketResult><Contents><Key>x/y</Key></Contents></ListBucketResult>"),
	} {
		for _, region := range []string{"r", ""} {
			s, ctx := storeAt(t, endpoint, region), t.Context()
			_, listed := s.list(ctx, "", "")
			_, got := s.get(ctx, "o")
			put := s.put(ctx, "o", io.NewSectionReader(strings.NewReader("x"), 0, 1))
			for request, err := range map[string]error{"list": listed, "get": got, "put": put, "remove": s.remove(ctx, "o")} {
				if !isTemporary(err) || !strings.Contains(err.Error(), "not that of an S3 store") {
					t.Errorf("%s for %s in region %q: want a failure that may pass, got %v", name, request, region, err)
				}
			}
		}
	}
}

func TestStoresOwnResponsesCount(t *testing.T) {
	const intro = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"
	ctx := t.Context()
	empty := responding(t, 200, "application/xml", intro+`<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"/>`)
	if names, err := storeAt(t, empty, "r").list(ctx, "", ""); err != nil || len(names) > 0 {
		t.Errorf("want an empty bucket, got %q, %v", names, err)
	}
	missing := responding(t, 404, "application/xml", intro+"<Error><Code>NoSuchKey</Code></Error>")
	if _, err := storeAt(t, missing, "r").get(ctx, "o"); !errors.Is(err, errMissing) {
		t.Errorf("want a missing object, got %v", err)
	}
	for contentType, content := range map[string]string{"binary/octet-stream": "damaged", "text/plain": ageIntro} {
		body, err := storeAt(t, responding(t, 200, contentType, content), "r").get(ctx, "o")
		must.Succeed(t, err)
		if got, err := io.ReadAll(body); string(got) != content {
			t.Errorf("want the object %q, got %q, %v", content, got, err)
		}
		must.Succeed(t, body.Close())
	}
}

// Not every store names its region as AWS does. A page must not name it, because the library would
// keep that region.
func TestResponseToTheQuestionForTheRegion(t *testing.T) {
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	for response, want := range map[string]bool{
		"<LocationConstraint>eu-west-1</LocationConstraint>":                           true,
		"<CreateBucketConfiguration><LocationConstraint/></CreateBucketConfiguration>": true, // SeaweedFS
		"<ListBucketResult/>":    true, // earlier releases of Versity's gateway
		"<html>Back soon</html>": false,
		"<HTML>Back soon</HTML>": false,
	} {
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("location") {
				io.WriteString(w, response)
				return
			}
			io.WriteString(w, "<ListBucketResult/>")
		}))
		t.Cleanup(store.Close)
		if _, err := storeAt(t, store.URL, "").list(t.Context(), "", ""); (err == nil) != want {
			t.Errorf("with %s for the region, want a listing: %t, got %v", response, want, err)
		}
	}
}

func TestRoleNeedsRealCredentials(t *testing.T) {
	store := responding(t, 200, "application/xml", "<ListBucketResult/>")
	for response, want := range map[string]bool{`{}`: false, `{"AccessKeyId":"id","SecretAccessKey":"s"}`: true} {
		provider := responding(t, 200, "application/json", response)
		t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", provider)
		t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", provider)
		parameters := url.Values{"endpoint": {store}, "region": {"r"}, "auth": {"role"}}
		s, err := newS3(location{bucket: "bucket", every: time.Minute, parameters: parameters})
		must.Succeed(t, err)
		if _, err := s.list(t.Context(), "", ""); (err == nil) != want {
			t.Errorf("with %s from the provider, want a listing: %t, got %v", response, want, err)
		}
	}
}
