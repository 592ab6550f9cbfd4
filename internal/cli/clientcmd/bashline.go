package clientcmd

import "strings"

// bashLine is a command line up to the cursor. bash splits its own list of words at ':' and '=',
// and inserts a completion as it is, so both splitting and quoting happen here.
type bashLine struct {
	words []string // without their quotes; the last one is being completed
	quote byte     // the quotation mark that is still open, or 0
}

// splitBash reads quotes and backslashes as bash does. It expands nothing.
func splitBash(line string) (l bashLine) {
	var word []byte
	begun, escaped := false, false
	for _, c := range []byte(line) {
		switch {
		case escaped:
			if l.quote == '"' && !strings.ContainsRune("$`\"\\", rune(c)) {
				word = append(word, '\\')
			}
			word, escaped = append(word, c), false
		case c == '\\' && l.quote != '\'':
			escaped = true
		case c == l.quote:
			l.quote = 0
		case l.quote == 0 && (c == '"' || c == '\''):
			l.quote = c
		case l.quote == 0 && (c == ' ' || c == '\t' || c == '\n'):
			if begun {
				l.words = append(l.words, string(word))
			}
			word, begun = nil, false
			continue
		default:
			word = append(word, c)
		}
		begun = true
	}
	l.words = append(l.words, string(word))
	return l
}

// ending returns what has to be typed after the line so that its last word becomes the given one.
// It refuses a word that no quoting makes safe. That includes backslashes and backquotes, because
// the line may itself be within backquotes, where bash reads them twice.
func (l bashLine) ending(word string) (text string, ok bool) {
	text, ok = strings.CutPrefix(word, l.words[len(l.words)-1])
	switch {
	case !ok || strings.ContainsAny(text, "\\`"):
		return "", false
	case l.quote == '\'':
		return text, !strings.Contains(text, "'")
	case l.quote == '"':
		return text, !strings.ContainsAny(text, `"$!`)
	}
	var quoted strings.Builder
	for _, c := range text {
		if strings.ContainsRune(` !"#$&'()*;<>?[]^{|}~`, c) {
			quoted.WriteByte('\\')
		}
		quoted.WriteRune(c)
	}
	return quoted.String(), true
}
