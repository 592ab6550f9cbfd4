package offsite

import (
	"net/url"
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
