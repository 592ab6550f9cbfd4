//go:build long

package patroni

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"
)

// probe asks one PostgreSQL many times a second whether it leads. It keeps its connection, because
// a psql and a backend for each question cost more than the rest of the test.
type probe struct {
	addr string
	conn net.Conn // nil until the first question and after an error
	in   *bufio.Reader
}

// leadsSince is when the PostgreSQL was started, if it can be written to, and "" otherwise.
func (p *probe) leadsSince() string {
	if p.conn == nil && p.connect() != nil {
		p.close()
		return ""
	}
	since, err := p.ask("Q", "SELECT pg_postmaster_start_time() WHERE NOT pg_is_in_recovery()\x00")
	if err != nil {
		p.close()
	}
	return since
}

// connect logs in as the superuser, who needs no password here.
func (p *probe) connect() error {
	conn, err := net.DialTimeout("tcp", p.addr, patience)
	if err != nil {
		return err
	}
	p.conn, p.in = conn, bufio.NewReader(conn)
	const version = "\x00\x03\x00\x00"
	_, err = p.ask("", version+"user\x00postgres\x00\x00")
	return err
}

// ask sends one message of PostgreSQL's protocol and reads until the server is ready again. It
// returns the value of a result with one column, or "" if there is no row.
func (p *probe) ask(kind, body string) (value string, err error) {
	if err := p.conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return "", err
	}
	message := binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))
	if _, err := p.conn.Write(append(message, body...)); err != nil {
		return "", err
	}
	for {
		var head [5]byte // the kind, and a length that counts itself
		if _, err := io.ReadFull(p.in, head[:]); err != nil {
			return "", err
		}
		answer := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		if _, err := io.ReadFull(p.in, answer); err != nil {
			return "", err
		}
		switch head[0] {
		case 'D': // DataRow: the number of columns, the length of the first, its value
			value = string(answer[6:])
		case 'E': // ErrorResponse
			return "", fmt.Errorf("PostgreSQL says %q", answer)
		case 'Z': // ReadyForQuery
			return value, nil
		}
	}
}

func (p *probe) close() {
	if p.conn != nil {
		_ = p.conn.Close()
	}
	p.conn = nil
}
