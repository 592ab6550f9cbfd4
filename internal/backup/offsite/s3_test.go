package offsite

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"pando/test/harness/must"
)

// With a region and static credentials, signing a URL sends no request.
func TestAGivenNameOfAWSIsKept(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	const plain, dual = "s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"
	for given, want := range map[string]string{"": dual, dual: dual, plain: plain} {
		s, err := newS3(location{bucket: "bucket", parameters: url.Values{"endpoint": {given}, "region": {"eu-west-1"}}})
		must.Succeed(t, err)
		for _, c := range []*minio.Client{s.client, s.multipart} {
			u, err := c.PresignedGetObject(t.Context(), s.bucket, "object", time.Minute, nil)
			if err != nil || u.Host != "bucket."+want {
				t.Errorf("endpoint=%s: %v, %v", given, u, err)
			}
		}
	}
}

// pagedStore lists the pages that next returns, whatever the continuation token. The first page has number 0.
func pagedStore(t *testing.T, next func(number int) (names []string, last bool)) *s3 {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	var pages atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		names, last := next(int(pages.Add(1) - 1))
		fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>t</NextContinuationToken>", !last)
		for _, name := range names {
			fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", name)
		}
		fmt.Fprint(w, "</ListBucketResult>")
	}))
	t.Cleanup(server.Close)
	s, err := newS3(location{bucket: "bucket", every: time.Minute, parameters: url.Values{"endpoint": {server.URL}, "region": {"r"}}})
	must.Succeed(t, err)
	return s
}

// numbers returns the names of the numbers from first on.
func numbers(first, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint(first+i))
	}
	return names
}

func TestListingThatBringsNothingNewFails(t *testing.T) {
	for name, page := range map[string]func(number int) []string{
		"the same page":     func(int) []string { return numbers(0, 1000) },
		"two pages in turn": func(number int) []string { return numbers(number%2*10, 10) },
		"empty pages":       func(int) []string { return nil },
	} {
		s := pagedStore(t, func(number int) ([]string, bool) { return page(number), false })
		if names, err := s.list(t.Context(), "", ""); err == nil || !strings.Contains(err.Error(), "does not end") || isTemporary(err) {
			t.Errorf("%s: %d names, %v", name, len(names), err)
		}
	}
}

// The pages come twice each, overlap by one name, and have empty pages between them.
func TestLongListingWithRepeatsIsComplete(t *testing.T) {
	s := pagedStore(t, func(number int) ([]string, bool) {
		if number%100 > 1 {
			return nil, number == 399
		}
		return numbers(number/100*999, 1000), false
	})
	if names, err := s.list(t.Context(), "", ""); err != nil || !slices.Equal(names, numbers(0, 3*999+1000)) {
		t.Errorf("%d names, %v", len(names), err)
	}
}
