package parse

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
)

// isNumber reports whether a text is a number of JSON.
func isNumber(text string) bool {
	return strings.Trim(text, "0123456789+-.eE") == "" && json.Valid([]byte(text))
}

// wholeNumber returns the value of a JSON number such as 60, 60.0 or 6e1, if a uint64 holds it
// exactly. A float64 would round a large index.
func wholeNumber(number string) (_ uint64, ok bool) {
	const mostDigits = 20
	mantissa, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimRight(whole+fraction, "0")
	if digits == "" || digits == "-" {
		return 0, true
	}
	shift, err := strconv.ParseInt(cmp.Or(exponent, "0"), 10, 32)
	zeros := shift + int64(len(whole)-len(digits))
	if err != nil || zeros < 0 || zeros > mostDigits {
		return 0, false
	}
	n, err := strconv.ParseUint(digits+strings.Repeat("0", int(zeros)), 10, 64)
	return n, err == nil
}
