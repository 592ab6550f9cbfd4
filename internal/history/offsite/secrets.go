package offsite

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"filippo.io/age"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// readSmall reads the first MiB of a file.
func readSmall(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, 1<<20))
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
	text, err := readSmall(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read --backup-key: %w", err)
	}
	var k keyring
	k.all, _ = age.ParseIdentities(bytes.NewReader(text)) // its error may quote a key
	switch first := cmp.Or(k.all...).(type) {
	case *age.X25519Identity:
		k.first, k.firstID = first.Recipient(), first.String()
	case *age.HybridIdentity:
		k.first, k.firstID = first.Recipient(), first.String()
	default:
		return nil, fmt.Errorf("--backup-key %s has no secret key, or a line that is none, "+
			"such as a public key: give the file that `age-keygen -o FILE` writes", name)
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
	text, err := readSmall(name)
	if err != nil {
		return v, fmt.Errorf("%w (%v)", errNoCredentials, err)
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	file, err := ini.LoadSources(ini.LoadOptions{InsensitiveKeys: true, SpaceBeforeInlineComment: true}, text)
	if err != nil { // it may quote a secret
		return v, fmt.Errorf("%w (%s is not in the format of AWS)", errNoCredentials, name)
	}
	values := file.Section(profile).KeysHash()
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
