package policy

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/authpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Pattern names keys of one API. A final star stands for any rest, and any other text is one key.
// A pattern of v3 can also be a range, which Range makes.
type Pattern string

// rangeMark stands between the two keys of a range. No other pattern has it, because it is not UTF-8.
const rangeMark = "\xff"

// Range returns the pattern of v3's keys from key up to end, which are both spelled as in a file. As in
// etcd, an empty end stands for the key alone, and a zero byte for all keys from there on.
func Range(key, end string) Pattern { return Pattern(key + rangeMark + end) }

// Pair returns the two keys of a range.
func (p Pattern) Pair() (key, end string, isRange bool) { return strings.Cut(string(p), rangeMark) }

// String returns the pattern as a word for a message.
func (p Pattern) String() string {
	if key, end, isRange := p.Pair(); isRange {
		return fmt.Sprintf("[%q, %q]", key, end)
	}
	return Word(string(p))
}

// MarshalJSON writes a range as a list of two keys.
func (p Pattern) MarshalJSON() ([]byte, error) {
	if key, end, isRange := p.Pair(); isRange {
		return json.Marshal([]string{key, end})
	}
	return json.Marshal(string(p))
}

// UnmarshalJSON reads a string, or a list of two keys.
func (p *Pattern) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(p))
	}
	var pair []string
	if json.Unmarshal(text, &pair) != nil || len(pair) != 2 {
		return errors.New("a pattern has to be a string, or a list of two keys")
	}
	*p = Range(pair[0], pair[1])
	return nil
}

// keyRange is a range as the v3 API stores it.
type keyRange struct{ key, end string }

var allKeys = keyRange{"\x00", "\x00"}

func prefixRange(prefix string) keyRange {
	if prefix == "" {
		return allKeys
	}
	return keyRange{prefix, clientv3.GetPrefixRangeEnd(prefix)}
}

// keys returns the range that a pattern of v3 stands for.
func (p Pattern) keys() keyRange {
	if key, end, isRange := p.Pair(); isRange {
		return keyRange{Unspell(key), Unspell(end)}
	}
	if prefix, starred := strings.CutSuffix(string(p), "*"); starred {
		return prefixRange(prefix)
	}
	return keyRange{key: string(p)}
}

// pattern returns the shortest pattern of a range. Equal ranges have equal patterns.
func (r keyRange) pattern() Pattern {
	for _, p := range []Pattern{"*", Pattern(r.key), Pattern(r.key + "*")} {
		if utf8.ValidString(string(p)) && p.keys() == r {
			return p
		}
	}
	return Range(spell(r.key), spell(r.end))
}

// isOpenEnded reports whether the range has all keys from its first key on.
func (r keyRange) isOpenEnded() bool { return r.end == "\x00" }

func (r keyRange) has(key string) bool {
	if r.end == "" {
		return key == r.key
	}
	return key >= r.key && (r.isOpenEnded() || key < r.end)
}

// Grants are the keys that a role may read and write in one API.
type Grants struct {
	Read  []Pattern `json:"read,omitempty"`
	Write []Pattern `json:"write,omitempty"`
}

func (g Grants) isEmpty() bool { return len(g.Read)+len(g.Write) == 0 }

// plus returns the patterns of g and other, sorted and without repetitions.
func (g Grants) plus(other Grants) Grants {
	return Grants{sortedSet(g.Read, other.Read), sortedSet(g.Write, other.Write)}
}

// minus returns the patterns of g that other lacks. The lists of other have to be sorted.
func (g Grants) minus(other Grants) Grants {
	return Grants{without(g.Read, other.Read), without(g.Write, other.Write)}
}

// grantsOfV3 returns what the permissions of a role allow. etcd can store a range twice.
func grantsOfV3(permissions []*authpb.Permission) Grants {
	var g Grants
	for _, p := range permissions {
		pattern := keyRange{string(p.Key), string(p.RangeEnd)}.pattern()
		if p.PermType == authpb.Permission_READ || p.PermType == authpb.Permission_READWRITE {
			g.Read = append(g.Read, pattern)
		}
		if p.PermType == authpb.Permission_WRITE || p.PermType == authpb.Permission_READWRITE {
			g.Write = append(g.Write, pattern)
		}
	}
	return g.plus(Grants{})
}

// mapped returns the result of f for each element of a list. It never returns nil.
func mapped[To, From any](list []From, f func(From) To) []To {
	out := make([]To, len(list))
	for i, element := range list {
		out[i] = f(element)
	}
	return out
}

// convert copies a list of strings into a list of another type of string.
func convert[To, From ~string](list []From) []To {
	return mapped(list, func(element From) To { return To(element) })
}

// sortedSet returns the distinct elements of some lists in a new list, which is nil if it is empty.
func sortedSet[T cmp.Ordered](lists ...[]T) []T {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

func contains[T cmp.Ordered](sorted []T, element T) bool {
	_, found := slices.BinarySearch(sorted, element)
	return found
}

// without returns the elements of all that a sorted list lacks.
func without[T cmp.Ordered](all, sorted []T) (rest []T) {
	for _, element := range all {
		if !contains(sorted, element) {
			rest = append(rest, element)
		}
	}
	return rest
}

// inBase64 begins a name, or a key of a range, that is not UTF-8. JSON could not carry its bytes.
const inBase64 = "base64:"

// spell returns a name or a key as a file has it.
func spell(raw string) string {
	if utf8.ValidString(raw) && !strings.HasPrefix(raw, inBase64) {
		return raw
	}
	return inBase64 + base64.StdEncoding.EncodeToString([]byte(raw))
}

// Unspell returns the bytes of a name or a key in a file or in Rules. File.Check refuses a text that spell would not return.
func Unspell(text string) string {
	encoded, isEncoded := strings.CutPrefix(text, inBase64)
	if !isEncoded {
		return text
	}
	raw, _ := base64.StdEncoding.DecodeString(encoded)
	return string(raw)
}

// Word quotes a user's text if it would not stay one word of a line.
func Word(text string) string {
	breaksWord := func(r rune) bool { return !unicode.IsPrint(r) || strings.ContainsRune(` ",`, r) }
	if text == "" || !utf8.ValidString(text) || strings.ContainsFunc(text, breaksWord) {
		return strconv.Quote(text)
	}
	return text
}
