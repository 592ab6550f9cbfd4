package enroll

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"pando/config"
)

var (
	sample  = &Token{CA: [32]byte{1, 2, 3}, Secret: [secretSize]byte{4, 5, 6}, Addresses: []string{"10.0.0.1:2380", "[fd00::2]:2380"}}
	another = &Token{Secret: [secretSize]byte{7}, Addresses: []string{"b:2380"}}
)

func readFile(t *testing.T, text string) (*Token, error) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadToken("@" + file)
}

func TestTokensAsPeopleSaveThem(t *testing.T) {
	word := sample.Text()
	for name, text := range map[string]string{
		"bare":       word,
		"Windows":    "\ufeff" + word + "\r\n",
		"UTF-16":     "\xff\xfe" + strings.Join(strings.Split(word+"\r\n", ""), "\x00") + "\x00",
		"a variable": `PANDO_JOIN="` + word + `" # from a` + "\n",
		"a session":  "a$ pando token\n" + word + "\nand more words\n",
		"wrapped":    word[:60] + "\r\n  " + word[60:120] + " \\\n" + word[120:] + "\nend\n",
		"an old one": "# " + another.Text() + "\n" + word + "\n" + word,
	} {
		if got, err := readFile(t, text); err != nil || !reflect.DeepEqual(got, sample) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	for text, want := range map[string]error{"": errNoToken, "# " + word: errNoToken, word + "\n" + another.Text(): errAmbiguous} {
		if _, err := readFile(t, text); !errors.Is(err, want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestEveryChangeOfATokenIsNoticed(t *testing.T) {
	word := sample.Text()
	for i := len(config.TokenPrefix); i < len(word); i++ {
		changed := []string{word[:i]}
		for _, letter := range strings.ReplaceAll(alphabet+"A0", word[i:i+1], "") {
			changed = append(changed, word[:i]+string(letter)+word[i+1:])
		}
		for _, text := range changed {
			if _, err := parseToken(text); err != errDamaged {
				t.Fatalf("%s: %v", text, err)
			}
		}
	}
}

func TestErrorsQuoteNoToken(t *testing.T) {
	word := sample.Text()
	if _, err := ReadToken("@" + word); err == nil || strings.Contains(err.Error(), word[60:90]) {
		t.Error(err)
	}
}
