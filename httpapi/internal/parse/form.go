package parse

import (
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"

	"pando/httpapi/internal/wire"
	"pando/internal/security/budget"
	"pando/store"
)

// FormType is the media type of an urlencoded form.
const FormType = "application/x-www-form-urlencoded"

const (
	causeNoForm = "the body gives no parameter: send the value as a form, " +
		"with curl's -d value=... or --data-urlencode value@file, or send the bare value to " + wire.RawRoute
	// maxBoundary is how long the boundary of a multipart form may be (RFC 2046, section 5.1.1).
	maxBoundary = 70
)

// Form is the body of a write as parameters. The zero form is that of no body.
//
// etcd reads a body only if its content type is that of an urlencoded form. Pando reads others too,
// but gives the query precedence over them, so that each request that etcd understands means the
// same here.
type Form struct {
	body
	pairs      string  // the urlencoded form
	fields     *params // of a multipart form, or the conditions of a DELETE; otherwise nil
	afterQuery bool    // the query has precedence over pairs
	// notAForm is set if the body holds no parameter. The request is refused if it would write a
	// value that it does not give.
	notAForm bool
}

// NewForm returns an empty form, whose body will take its memory from both budgets.
func NewForm(bodies *wire.Allowance, shared *budget.Budget) Form {
	return Form{body: body{budget: bodies, shared: shared}}
}

// Drop releases the body, and clears what the form and its command keep of it. It returns how many
// bytes the body had reserved.
func (f *Form) Drop(c *store.Command) (size int64) {
	f.pairs, f.fields, c.Val, c.PrevValue = "", nil, "", ""
	return f.Release()
}

// Read reads the whole body of a write, whatever its type: a request that breaks off must not
// write anything.
func (f *Form) Read(w http.ResponseWriter, r *http.Request, max int64) error {
	if wire.IsRead(r) {
		return nil
	}
	if r.Method == http.MethodDelete {
		return f.readConditions(w, r, max)
	}
	declared, err := declaresForm(r.Header["Content-Type"])
	if err != nil {
		return err
	}
	text, err := f.ReadDecoded(w, r, max)
	if err != nil || text == "" {
		return err
	}
	switch boundary := boundaryOf(text); {
	case boundary != "":
		return f.readParts(text, boundary, max)
	case declared:
		f.pairs = text
	case onlyParameters(text):
		f.pairs, f.afterQuery = text, true
	default:
		f.notAForm = true
	}
	return nil
}

// ReadDecoded returns the whole body, without its Content-Encoding. A long body may wait for its turn.
func (f *Form) ReadDecoded(w http.ResponseWriter, r *http.Request, max int64) (string, error) {
	text, err := f.read(w, r, max)
	if codings := r.Header["Content-Encoding"]; len(codings) > 0 && err == nil {
		text, err = f.decode(text, codings, max)
	}
	if err != nil {
		return "", err
	}
	return text, f.awaitTurn()
}

// declaresForm reports whether a content type is that of an urlencoded form, in any capitals and
// with any parameters. A malformed type is an error.
func declaresForm(contentType []string) (bool, error) {
	if len(contentType) == 0 || contentType[0] == "" {
		return false, nil
	}
	if contentType[0] == FormType {
		return true, nil
	}
	mediaType := strings.TrimSpace(contentType[0])
	if end := strings.IndexAny(mediaType, ";, \t"); end >= 0 && strings.EqualFold(mediaType[:end], FormType) {
		return true, nil
	}
	mediaType, _, _ = strings.Cut(mediaType, ";")
	mediaType, _, err := mime.ParseMediaType(mediaType)
	if err != nil {
		return false, invalidForm(err.Error())
	}
	return mediaType == FormType, nil
}

// onlyParameters reports whether a text of another type is an urlencoded form all the same: each
// name in it is a parameter of the keys API, and is followed by a value.
func onlyParameters(text string) bool {
	found := false
	for pair := range strings.SplitSeq(text, "&") {
		if pair == "" {
			continue
		}
		name, _, ok := strings.Cut(pair, "=")
		if !ok || !isParameter(name) {
			return false
		}
		found = true
	}
	return found
}

// givesNothing reports whether the body is not empty and yet no form: JSON, a file or a bare value,
// even if its type is that of a form. An encoded form with unknown names alone is accepted, as by
// etcd.
func (f *Form) givesNothing() bool {
	if f.notAForm || f.pairs == "" {
		return f.notAForm
	}
	if hasQuotedName(f.pairs) {
		return true
	}
	var given params
	_ = given.addBody(f.pairs) // Command has reported the error
	return given == (params{}) && !isEncoded(f.pairs)
}

// hasQuotedName reports whether a pair still has a shell's quotes. cmd.exe passes single quotes on.
func hasQuotedName(pairs string) bool {
	for pair := range strings.SplitSeq(pairs, "&") {
		if strings.HasPrefix(pair, "'") || strings.HasPrefix(pair, `"`) {
			return true
		}
	}
	return false
}

// explain replaces a syntax error in a form if the text was not meant to be one: the client has to
// hear what to send, not which rule of forms its text happens to break.
func (f *Form) explain(err error) error {
	if err == errTooManyParameters {
		return err
	}
	for pair := range strings.SplitSeq(f.pairs, "&") {
		if name, _, _ := strings.Cut(pair, "="); isParameter(name) {
			return err
		}
	}
	return errors.New(causeNoForm)
}

// encodedLetters are all characters that encoders of urlencoded forms write in names and values.
const encodedLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~*!'()+%"

// isEncoded reports whether a text is pairs of names and values as encoders write them.
func isEncoded(text string) bool {
	hasValue := false
	for pair := range strings.SplitSeq(text, "&") {
		name, value, ok := strings.Cut(pair, "=")
		if pair != "" && (!ok || name == "" || strings.TrimLeft(name+value, encodedLetters) != "") {
			return false
		}
		hasValue = hasValue || value != ""
	}
	return hasValue
}

// plainCodings are the values of Content-Encoding that change nothing. Some clients put the
// character set there.
var plainCodings = map[string]bool{
	"": true, "identity": true, "none": true, "7bit": true, "8bit": true, "binary": true,
	"utf-8": true, "utf8": true, "us-ascii": true, "ascii": true, "iso-8859-1": true,
}

// decode undoes the Content-Encoding of a body. The limit holds for what comes out of it.
func (f *Form) decode(text string, header []string, max int64) (string, error) {
	var codings []string
	for name := range strings.SplitSeq(strings.ToLower(strings.Join(header, ",")), ",") {
		if name = strings.TrimSpace(name); !plainCodings[name] {
			codings = append(codings, name)
		}
	}
	if len(codings) == 0 {
		return text, nil
	}
	coding := strings.Join(codings, ", ")
	packed := strings.NewReader(text)
	var plain io.Reader
	var err error
	switch coding {
	case "gzip", "x-gzip":
		plain, err = gzip.NewReader(packed)
	case "deflate":
		if plain, err = zlib.NewReader(packed); err != nil { // some clients leave out zlib's header
			packed.Reset(text)
			plain, err = flate.NewReader(packed), nil
		}
	default:
		return "", invalidForm("unknown Content-Encoding " + coding +
			": send the form as it is, or with gzip or deflate")
	}
	if name, _, _ := strings.Cut(text, "="); isParameter(name) {
		return text, nil // a plain form: the client wants a compressed answer, and sets the wrong header
	}
	if err != nil {
		return "", invalidForm("Content-Encoding " + coding + ": " + err.Error())
	}
	packedMemory := f.reserved
	text, err = f.unpack(plain, "Content-Encoding "+coding, max)
	f.giveBack(packedMemory)
	return text, err
}

// boundaryOf returns the boundary of a multipart form, "" if the text is none. It looks at the
// text, not at the content type: clients that set the type by hand leave the boundary out, or name
// another type.
func boundaryOf(text string) string {
	if text == "" || text[0] != '-' && text[0] != '\r' && text[0] != '\n' {
		return ""
	}
	first, rest, _ := strings.Cut(strings.TrimLeft(text, "\r\n"), "\n")
	boundary, ok := strings.CutPrefix(strings.TrimRight(first, " \t\r"), "--")
	const header = "Content-"
	if !ok || len(boundary) > maxBoundary || len(rest) < len(header) ||
		!strings.EqualFold(rest[:len(header)], header) {
		return ""
	}
	return boundary
}

// readParts reads a multipart form. The first part of a name counts; others take no memory.
func (f *Form) readParts(text, boundary string, max int64) error {
	textMemory := f.reserved
	f.fields = new(params)
	parts := multipart.NewReader(strings.NewReader(text), boundary)
	for range maxParameters {
		part, err := parts.NextPart()
		if err == io.EOF {
			f.notAForm = *f.fields == (params{})
			f.giveBack(textMemory)
			return nil
		}
		if err != nil {
			return invalidForm(err.Error())
		}
		i, known := paramOf(part.FormName())
		if !known || f.fields.present[i] {
			continue
		}
		content := io.Reader(part)
		if strings.EqualFold(part.Header.Get("Content-Transfer-Encoding"), "base64") {
			content = base64.NewDecoder(base64.StdEncoding, part)
		}
		value, err := f.unpack(content, "multipart form", max)
		if err != nil {
			return err
		}
		f.fields.set(i, value)
	}
	return invalidForm(errTooManyParameters.Error())
}
