package offsite

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// readLines returns the trimmed lines of a small file, whichever editor has saved it.
func readLines(name string) ([]string, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, 1<<20))
	plain := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "", "\xff\xfe", "", "\xfe\xff", "")
	ascii := strings.ReplaceAll(string(text), "\x00", "") // UTF-16 has zeros between the letters
	lines := strings.Split(plain.Replace(ascii), "\n")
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
	v, err := new(credentials.EnvAWS).RetrieveWithCredContext(nil)
	if err != nil || !v.SignerType.IsAnonymous() {
		return v, err
	}
	usual := filepath.Join(cmp.Or(os.Getenv("HOME"), "/"), ".aws", "credentials")
	name := cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), usual)
	lines, err := readLines(name)
	if err != nil {
		return v, fmt.Errorf("%w (%v)", errNoCredentials, err)
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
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

// section returns the values of one profile in a credentials file.
func section(lines []string, profile string) map[string]string {
	values, inside := map[string]string{}, false
	for _, line := range lines {
		if strings.HasPrefix(line, "[") {
			title, _, _ := strings.Cut(line[1:], "]")
			inside = strings.TrimPrefix(strings.TrimSpace(title), "profile ") == profile
		}
		name, value, _ := strings.Cut(line, "=")
		words := strings.Fields(value) // a comment may follow
		if inside && len(words) > 0 {
			values[strings.ToLower(strings.TrimSpace(name))] = strings.Trim(words[0], `"'`)
		}
	}
	return values
}
