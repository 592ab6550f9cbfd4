package parse

import (
	"net/http"
	"strings"

	"pando/httpapi/internal/wire"
)

// readConditions reads the body of a DELETE, which etcd ignores. Only the conditions in it count,
// and the query has precedence. So a body can prevent a deletion, but never widen one.
func (f *Form) readConditions(w http.ResponseWriter, r *http.Request, max int64) error {
	if r.ContentLength == 0 {
		return nil
	}
	text, err := f.ReadDecoded(w, r, max)
	if err != nil {
		return err
	}
	given, isForm := f.fieldsOf(text, max)
	f.fields, f.notAForm = new(params), false
	for _, p := range []param{paramPrevValue, paramPrevIndex, paramPrevTag} {
		name := paramNames[p]
		switch {
		case isForm && given.present[p]:
			f.fields.set(p, given.values[p])
		case isForm || !strings.Contains(text, name) || r.URL.Query().Has(name):
		case p == paramPrevTag:
			return wire.InvalidField(causePrevTag)
		default:
			return invalidForm(`the body names "` + name + `", but is not a form: send the condition in the URL`)
		}
	}
	return nil
}

// fieldsOf reads a form of either kind. isForm is false if the text is malformed, or has no
// parameter of the keys API.
func (f *Form) fieldsOf(text string, max int64) (given *params, isForm bool) {
	var err error
	if boundary := boundaryOf(text); boundary != "" {
		err = f.readParts(text, boundary, max)
	} else {
		f.fields = new(params)
		err = f.fields.add(text)
	}
	return f.fields, err == nil && *f.fields != params{}
}
