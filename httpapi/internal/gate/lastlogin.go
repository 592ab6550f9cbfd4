package gate

import (
	"crypto/subtle"
	"net/http"

	"pando/internal/network/httpconn"
	"pando/internal/security/auth"
)

// maxLastLogin bounds the Authorization header that a connection remembers, in bytes.
const maxLastLogin = 256

// lastLogin is the Authorization header of a connection's last request. Most clients repeat it with
// every request, and decoding and hashing it again would be a tenth of a GET. It has the password in
// the clear, as the connection's buffer does.
type lastLogin struct {
	header []byte
	who    auth.Credentials
	proof  auth.Proof
}

// CredentialsOn is CredentialsOf for the request that w answers. w may be nil.
func CredentialsOn(w http.ResponseWriter, r *http.Request) auth.Credentials {
	conn, notes := w.(httpconn.NotingWriter)
	header := r.Header["Authorization"]
	if !notes || len(header) == 0 {
		return CredentialsOf(r)
	}
	note := conn.Note()
	if last, ok := (*note).(*lastLogin); ok && subtle.ConstantTimeCompare(last.header, []byte(header[0])) == 1 {
		return last.who
	}
	*note = nil
	who := CredentialsOf(r)
	if !who.Anonymous && len(header[0]) <= maxLastLogin {
		last := &lastLogin{header: []byte(header[0]), who: who}
		last.who.Proof, *note = &last.proof, last
		return last.who
	}
	return who
}
