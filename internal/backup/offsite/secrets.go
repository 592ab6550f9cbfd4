package offsite

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// readLines returns the trimmed lines of a small file, whichever editor has saved it.
func readLines(name string) ([]string, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, 1<<20))
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid
	plain := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "")
	lines := strings.Split(plain.Replace(string(text)), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return lines, err
}

// keyring is the content of --backup-key. No part of it may be printed: whoever knows the public
// half of a key can forge a backup.
type keyring struct {
	all     []age.Identity
	first   age.Recipient
	firstID string
}

func readKeys(name string) (*keyring, error) {
	if name == "" {
		return nil, errors.New("a backup URL needs --backup-key FILE, with a key from age-keygen")
	}
	if regexp.MustCompile(`AGE-SECRET-KEY-|age1\w{50}`).MatchString(name) {
		return nil, errors.New("--backup-key takes the name of a file, not the key itself")
	}
	lines, err := readLines(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read --backup-key: %w", err)
	}
	var k keyring
	for i, line := range lines {
		if line == "" || line[0] == '#' || strings.HasPrefix(line, "Public key:") && len(lines) > 2 {
			continue
		}
		keys, err := age.ParseIdentities(strings.NewReader(strings.Fields(line)[0]))
		if err != nil && strings.Contains(line, "age1") {
			return nil, fmt.Errorf("--backup-key %s: line %d is a public key: "+
				"give the file that age-keygen wrote, which has the secret key", name, i+1)
		}
		if err != nil {
			return nil, fmt.Errorf("--backup-key %s: line %d is not a secret key from age-keygen", name, i+1)
		}
		k.all = append(k.all, keys...)
	}
	switch first := cmp.Or(k.all...).(type) {
	case *age.X25519Identity:
		k.first, k.firstID = first.Recipient(), first.String()
	case *age.HybridIdentity:
		k.first, k.firstID = first.Recipient(), first.String()
	default:
		return nil, fmt.Errorf("--backup-key %s has no secret key: `age-keygen -o FILE` makes one", name)
	}
	return &k, nil
}

var errNoCredentials = errors.New("there are no credentials for the bucket: set AWS_ACCESS_KEY_ID " +
	"and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE, or add auth=role to the URL")

// staticCredentials reads AWS's variables or its file, for each request. The library's reader of
// that file would also run programs, ask a cloud, and quote lines in its errors.
type staticCredentials struct{}

func (staticCredentials) IsExpired() bool { return true }

func (s staticCredentials) Retrieve() (credentials.Value, error) {
	return s.RetrieveWithCredContext(nil)
}

func (staticCredentials) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	v := credentials.Value{
		AccessKeyID:     variable("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"),
		SecretAccessKey: variable("AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"),
		SessionToken:    variable("AWS_SESSION_TOKEN"),
		SignerType:      credentials.SignatureV4,
	}
	if v.AccessKeyID != "" && v.SecretAccessKey != "" {
		return v, nil
	}
	usual := filepath.Join(cmp.Or(os.Getenv("HOME"), "/"), ".aws", "credentials")
	name := cmp.Or(variable("AWS_SHARED_CREDENTIALS_FILE"), usual)
	lines, err := readLines(name)
	if err != nil {
		return v, fmt.Errorf("%w (%v)", errNoCredentials, err)
	}
	profile := cmp.Or(variable("AWS_PROFILE"), "default")
	values := section(lines, profile)
	v = credentials.Value{
		AccessKeyID: values["aws_access_key_id"], SecretAccessKey: values["aws_secret_access_key"],
		SessionToken: values["aws_session_token"], SignerType: credentials.SignatureV4,
	}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return v, fmt.Errorf("%w (%s lacks aws_access_key_id or aws_secret_access_key under [%s])",
			errNoCredentials, name, profile)
	}
	return v, nil
}

var errNoRole = errors.New("the provider of the machine's role has responded without credentials")

// roleCredentials asks the cloud provider. The library would take any JSON for credentials, and then
// send its requests unsigned.
type roleCredentials struct{ *credentials.IAM }

// newRoleCredentials follows no redirect, because a request to the provider may carry a token.
func newRoleCredentials(transport http.RoundTripper) roleCredentials {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return roleCredentials{&credentials.IAM{
		Endpoint: variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
		Client:   &http.Client{Transport: transport, CheckRedirect: stay},
	}}
}

func (r roleCredentials) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	v, err := r.IAM.RetrieveWithCredContext(c)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		return v, errNoRole
	}
	return v, err
}

// section returns the values of one profile in a credentials file.
func section(lines []string, profile string) map[string]string {
	values, inside := map[string]string{}, false
	for _, line := range lines {
		if strings.HasPrefix(line, "[") {
			title, _, _ := strings.Cut(line[1:], "]")
			inside = strings.TrimPrefix(strings.TrimSpace(title), "profile ") == profile
		}
		name, value, _ := strings.Cut(line, "=")
		value = bareValue(value)
		if inside && value != "" {
			values[strings.ToLower(strings.TrimSpace(name))] = value
		}
	}
	return values
}

// variable returns the first value that one of the environment variables has.
func variable(names ...string) string {
	for _, name := range names {
		if value := bareValue(os.Getenv(name)); value != "" {
			return value
		}
	}
	return ""
}

// bareValue removes the blanks and quotes around a value, and a comment after it. A comment begins
// with a blank and # or ; outside the quotes.
func bareValue(text string) string {
	text = strings.TrimSpace(text)
	for _, quote := range []string{`"`, "'"} {
		rest, opens := strings.CutPrefix(text, quote)
		inner, _, closes := strings.Cut(rest, quote)
		if opens && closes {
			return strings.TrimSpace(inner)
		}
	}
	return comment.ReplaceAllString(text, "")
}

var comment = regexp.MustCompile(`(?s)\s+[#;].*`)
