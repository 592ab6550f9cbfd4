package offsite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
)

func TestBadURLs(t *testing.T) {
	for url, message := range map[string]string{
		"/hush": "must be s3://", "s3:///hush": "must be s3://", "file://hush/dir": "must be s3://",
		"s3://hush:9000/b":                    "endpoint=",
		"s3://hush@bucket":                    "credentials",
		"s3://id:hush/hush@bucket":            "credentials",
		"s3://bucket?secret_key=hush":         "credentials",
		"s3://bucket?endpoint=id:hush%40host": "credentials",
		"s3://bucket?endpoint=host/hush":      "endpoint",
		"s3://bucket?auth=hush":               "must be role",
		"s3://bucket?every=999ms":             "at least 1s",
		"s3://bucket?every=1s&every=2s":       "one value",
		"file:///dir?region=hush":             "it takes every",
	} {
		_, err := Open(url, "")
		expectError(t, err, message)
		if strings.Contains(err.Error(), "hush") {
			t.Errorf("%s is quoted: %v", url, err)
		}
	}
}

func TestKeyFiles(t *testing.T) {
	file := bucket.NewKey(t)
	words := strings.Fields(string(must.Read(t, file)))
	public, secret := words[3], words[4]
	for text, message := range map[string]string{
		secret + "\r\n":                        "",
		"# " + public:                          "no secret key",
		public:                                 "public key",
		secret + "\n" + secret[:len(secret)-1]: "a line that is none",
	} {
		must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
		_, err := readKeys(file)
		if message == "" {
			must.Succeed(t, err)
			continue
		}
		expectError(t, err, message)
		if strings.Contains(err.Error(), public[:30]) || strings.Contains(err.Error(), secret[:30]) {
			t.Errorf("a key is quoted: %v", err)
		}
	}
	_, err := readKeys(secret)
	expectError(t, err, "not the key itself")
}

func TestProfiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_ACCESS_KEY", "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_PROFILE", "two")
	text := "[two]\nAWS_ACCESS_KEY_ID = 2\naws_secret_access_key=x/y#z= ; note\n[default]\naws_access_key_id=1\n"
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
	got, err := staticCredentials{}.Retrieve()
	if got.AccessKeyID != "2" || got.SecretAccessKey != "x/y#z=" {
		t.Error(got, err)
	}
	must.Succeed(t, os.WriteFile(file, []byte(text+"hush\n"), 0o600))
	_, err = staticCredentials{}.Retrieve()
	expectError(t, err, "format")
	if strings.Contains(err.Error(), "hush") {
		t.Errorf("a line is quoted: %v", err)
	}
}
