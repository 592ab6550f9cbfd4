package parse

import (
	"errors"
	"strconv"
	"strings"
)

// maxParameters is how many pairs a query or a form may have, as in net/url.
const maxParameters = 10_000

// OmitValuesParameter has the name that etcd 3 uses on /v2/keys.
const OmitValuesParameter = "noValueOnSuccess"

// param is a parameter that the keys API knows.
type param int

const (
	paramValue param = iota
	paramDir
	paramTTL
	paramPrevValue
	paramPrevIndex
	paramPrevExist
	paramRefresh
	paramRecursive
	paramSorted
	paramQuorum
	paramWait
	paramWaitIndex
	paramStream
	paramPrevTag
	paramCount
)

var paramNames = [paramCount]string{"value", "dir", "ttl", "prevValue", "prevIndex", "prevExist", "refresh", "recursive",
	"sorted", "quorum", "wait", "waitIndex", "stream", "prevTag"}

// The causes of error 210 are net/url's.
var (
	errSemicolon         = errors.New("invalid semicolon separator in query")
	errTooManyParameters = errors.New("number of URL query parameters exceeded limit")
)

// params holds the first occurrence of each known parameter. Others take no memory.
type params struct {
	values  [paramCount]string
	present [paramCount]bool
}

// get returns a parameter's value and whether it was given.
func (p *params) get(i param) (string, bool) { return p.values[i], p.present[i] }

// gather reads the query and the form. If both give a parameter, the one that is read first counts.
func (p *params) gather(query string, f *Form) error {
	var formErr, queryErr error
	if f.afterQuery {
		queryErr = p.add(query)
		formErr = p.addBody(f.pairs)
	} else {
		formErr = p.addBody(f.pairs)
		queryErr = p.add(query)
	}
	if f.fields != nil {
		for i, given := range f.fields.present {
			if given {
				p.set(param(i), f.fields.values[i])
			}
		}
	}
	if formErr != nil {
		return f.explain(formErr)
	}
	return queryErr
}

// addBody is add for the body of a PUT or POST, in which semicolons may separate the pairs.
func (p *params) addBody(pairs string) error {
	if err := p.add(pairs); err != errSemicolon || !semicolonsSeparate(pairs) {
		return err
	}
	for pair := range strings.SplitSeq(pairs, ";") {
		if err := p.add(pair); err != nil {
			return err
		}
	}
	return nil
}

// add reads a query or an urlencoded form, and keeps the parameters that are there already. Unknown
// names and their values have to be well-formed as well.
func (p *params) add(pairs string) error {
	if strings.Count(pairs, "&") >= maxParameters {
		return errTooManyParameters
	}
	for pairs != "" {
		var pair string
		pair, pairs, _ = strings.Cut(pairs, "&")
		if strings.Contains(pair, ";") {
			return errSemicolon
		}
		name, value, _ := strings.Cut(pair, "=")
		name, err := unescape(name)
		if err != nil {
			return err
		}
		if value, err = unescape(value); err != nil {
			return err
		}
		if i, known := paramOf(name); known {
			p.set(i, value)
		}
	}
	return nil
}

func (p *params) set(i param, value string) {
	if !p.present[i] {
		p.values[i], p.present[i] = value, true
	}
}

// paramOf finds a parameter by its name.
func paramOf(name string) (i param, known bool) {
	for i, ours := range paramNames {
		if name == ours {
			return param(i), true
		}
	}
	return 0, false
}

// isParameter reports whether the keys API has a parameter of this name. noValueOnSuccess is one of
// later versions of etcd, and changes nothing here.
func isParameter(name string) bool {
	_, known := paramOf(name)
	return known || name == OmitValuesParameter
}

// Flag reads a boolean parameter, and reports whether it is valid.
func Flag(text string, to *bool) bool {
	b, err := strconv.ParseBool(text)
	*to = b
	return err == nil
}

// Count reads a positive number, and reports whether it is valid.
func Count(text string, to *int) bool {
	n, err := strconv.ParseUint(text, 10, 31)
	*to = int(n)
	return err == nil && n > 0
}
