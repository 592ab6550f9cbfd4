package httpserver

import (
	"bytes"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// FieldBuffer returns an empty buffer, to which the handler appends the lines for SetFields.
func (w *response) FieldBuffer() []byte {
	w.fieldsToHeader()
	return w.fields
}

// SetFields sets header fields for a fraction of what Header costs. The lines are in FieldBuffer,
// each as "Name: value\r\n", sorted by name. Content-Type is among them; Connection, Content-Length
// and Date are not. They are sent unchecked, so they must not have text of a client. To set more
// fields, the handler calls Header again.
func (w *response) SetFields(lines []byte) {
	if w.fields = lines; len(w.header) > 0 {
		w.fieldsToHeader()
	}
}

// fieldsToHeader moves the lines of SetFields into the header, for a response that has other fields
// as well.
func (w *response) fieldsToHeader() {
	for line := range bytes.Lines(w.fields) {
		name, value, _ := strings.Cut(string(bytes.TrimSuffix(line, lineEnd)), ": ")
		w.header[name] = []string{value}
	}
	w.fields = w.fields[:0]
}

// appendStatusLine appends the first line of a response.
func appendStatusLine(b []byte, status int) []byte {
	b = append(b, "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(status), 10)
	b = append(b, ' ')
	if text := http.StatusText(status); text != "" {
		b = append(b, text...)
	} else {
		b = append(b, "status code "...)
		b = strconv.AppendInt(b, int64(status), 10)
	}
	return append(b, "\r\n"...)
}

// appendFields appends the header fields that a handler has set, sorted by name, as net/http does.
func (w *response) appendFields(b []byte) []byte {
	if len(w.header) == 0 {
		return append(b, w.fields...)
	}
	var short [16]string
	sorted := short[:0]
	for name := range w.header {
		sorted = append(sorted, name)
	}
	slices.Sort(sorted)
	for _, name := range sorted {
		for _, value := range w.header[name] {
			b = appendField(b, name, value)
		}
	}
	return b
}

// appendField appends a header field. It replaces line breaks in the value with blanks, so that
// text of a client that a handler repeats cannot end the head.
func appendField(b []byte, name, value string) []byte {
	b = append(b, name...)
	b = append(b, ": "...)
	start := len(b)
	b = append(b, textproto.TrimString(value)...)
	for i := start; i < len(b); i++ {
		if b[i] == '\n' || b[i] == '\r' {
			b[i] = ' '
		}
	}
	return append(b, "\r\n"...)
}

// dateField is the header field Date for one second.
type dateField struct {
	second int64
	text   string
}

var lastDate atomic.Pointer[dateField]

// appendDate appends the field Date. It formats the time once a second.
func appendDate(b []byte) []byte {
	now := time.Now()
	d := lastDate.Load()
	if second := now.Unix(); d == nil || d.second != second {
		d = &dateField{second, "Date: " + now.UTC().Format(http.TimeFormat) + "\r\n"}
		lastDate.Store(d)
	}
	return append(b, d.text...)
}
