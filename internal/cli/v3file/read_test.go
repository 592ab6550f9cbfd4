package v3file

import (
	"io"
	"strings"
	"testing"
)

func TestHalfOfASurrogatePairIsRefused(t *testing.T) {
	for value, refused := range map[string]bool{
		`\ud83d`: true, `a\ude00`: true, `\ud83d\ude00`: false, `\uFFFD`: false, "\ufffd\\n": false,
	} {
		text := "[\n" + `{"key":"/a","value":"` + value + `"}]`
		_, err := Read(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))))
		if refused != (err != nil) || refused && !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
