package offsite

import (
	"maps"
	"os"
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
		"s3://bucket?addressing=hush":         "virtual or path",
		"s3://bucket?keep=30":                 "such as 30d",
		"s3://bucket?keep=-1d":                "such as 30d",
		"s3://bucket?keep=6M":                 "months or minutes",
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
		"\ufeff " + secret + " \r\n":                                          "",
		"\xff\xfe" + strings.Join(strings.Split(secret, ""), "\x00") + "\x00": "",
		"# " + public:          "no secret key",
		public:                 "public key",
		secret[:len(secret)-1]: "line 1",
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
	lines := []string{
		"[default]", "a = 1", "[profile two] # note", `A="x/y+z=" ; note`, "b = correct horse#1 # note",
		"c = 'a #b'", "[three]", "a=3",
	}
	want := map[string]string{"a": "x/y+z=", "b": "correct horse#1", "c": "a #b"}
	if got := section(lines, "two"); !maps.Equal(got, want) {
		t.Error(got)
	}
}

func TestCredentialsInVariables(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id\n")
	t.Setenv("AWS_SECRET_ACCESS_KEY", `"correct horse" `)
	t.Setenv("AWS_SESSION_TOKEN", "token\r\n")
	got, err := staticCredentials{}.Retrieve()
	must.Succeed(t, err)
	if got.AccessKeyID != "id" || got.SecretAccessKey != "correct horse" || got.SessionToken != "token" {
		t.Errorf("%+v", got)
	}
}
