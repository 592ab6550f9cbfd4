package enroll

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"pando/config"
	"pando/internal/security/ca"
)

const secretSize = 20

// Token lets a machine join. Its text is config.TokenPrefix and, in base32, the fingerprint, the
// secret, the addresses separated by commas, and a CRC-32 of all that.
type Token struct {
	CA        ca.Fingerprint
	Secret    [secretSize]byte
	Addresses []string // host:port of members' peer ports
}

const alphabet = "abcdefghijklmnopqrstuvwxyz234567"

var encoding = base32.NewEncoding(alphabet).WithPadding(base32.NoPadding)

// Text is the token as one word. It is not called String, so that no format prints it by accident.
func (t *Token) Text() string {
	b := slices.Concat(t.CA[:], t.Secret[:], []byte(strings.Join(t.Addresses, ",")))
	return config.TokenPrefix + encoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// hash is what the cluster stores. It covers the CA, so that a secret is worthless under another.
func (t *Token) hash() string {
	sum := sha256.Sum256(slices.Concat(t.CA[:], t.Secret[:]))
	return hex.EncodeToString(sum[:])
}

// URLs are the peer URLs of its addresses.
func (t *Token) URLs() (urls []string) {
	for _, address := range t.Addresses {
		urls = append(urls, "https://"+address)
	}
	return urls
}

const idLength = 12

// ID names the token in lists and logs. It gives nothing away.
func (t *Token) ID() string { return t.hash()[:idLength] }

var (
	errNoToken   = errors.New("the token is wrong: a valid one begins with " + config.TokenPrefix + ", and `pando token` on a member prints it")
	errDamaged   = errors.New("the token is wrong: its checksum is invalid, so it was changed or cut short. Copy all that `pando token` prints")
	errAmbiguous = errors.New("there are several tokens: keep one")
)

// maxTokenFile bounds the file of --join @FILE.
const maxTokenFile = 64 << 10

// ReadToken reads a token, or the file that follows an @. No error quotes a token.
func ReadToken(value string) (*Token, error) {
	name, isFile := strings.CutPrefix(value, "@")
	if !isFile {
		t, err := parseToken(value)
		if _, missing := os.Stat(value); err != nil && missing == nil {
			return nil, errors.New("the token is wrong: that is the name of a file. To read the token from it, write @ before it")
		}
		return t, err
	}
	if rest, atHome := strings.CutPrefix(name, "~/"); atHome { // a shell leaves it alone after the @
		name = os.Getenv("HOME") + "/" + rest
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, errors.New(config.Redacted("cannot read the token: " + err.Error()))
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxTokenFile))
	if err != nil {
		return nil, fmt.Errorf("cannot read the token: %w", err)
	}
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid
	t, err := parseToken(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return t, nil
}

// parseToken finds the token in a text. Comment lines and whatever surrounds it do not count.
func parseToken(text string) (found *Token, err error) {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(strings.TrimLeft(line, " \t\ufeff"), "#")
	})
	for _, rest := range strings.Split(strings.Join(lines, "\n"), config.TokenPrefix)[1:] {
		t := decodeWrapped(rest)
		switch {
		case t == nil:
			return nil, errDamaged
		case found != nil && found.Secret != t.Secret:
			return nil, errAmbiguous
		}
		found = t
	}
	if found == nil {
		return nil, errNoToken
	}
	return found, nil
}

// decodeWrapped reads the token that a text begins with. A terminal or a mail may have broken it
// into lines: the checksum tells where it ends.
func decodeWrapped(text string) *Token {
	const maxPieces = 100
	word := ""
	for range maxPieces {
		rest := strings.TrimLeft(text, alphabet)
		word += text[:len(text)-len(rest)]
		if t := decode(word); t != nil {
			return t
		}
		if text = strings.TrimLeft(rest, " \t\n\\"); text == rest {
			break
		}
	}
	return nil
}

func decode(word string) *Token {
	var t Token
	b, err := encoding.DecodeString(word)
	fixed := len(t.CA) + len(t.Secret)
	if err != nil || len(b) <= fixed+crc32.Size {
		return nil
	}
	copy(t.CA[:], b)
	copy(t.Secret[:], b[len(t.CA):])
	t.Addresses = strings.Split(string(b[fixed:len(b)-crc32.Size]), ",")
	if t.Text() != config.TokenPrefix+word {
		return nil
	}
	return &t
}
