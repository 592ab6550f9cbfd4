package socket

import "syscall"

// ReadNow reads what has come on a socket that does not block, and waits for nothing: the error is EAGAIN then. 0 bytes without
// an error are the end.
func ReadNow(c syscall.RawConn, p []byte) (int, error) {
	o := begin(p)
	return o.now(c.Control(o.readNow))
}

// WriteNow writes in the same way, with one system call.
func WriteNow(c syscall.RawConn, p []byte) (int, error) {
	o := begin(p)
	return o.now(c.Control(o.writeNow))
}

// now ends an operation that did not wait. err is that of Control.
func (o *operation) now(err error) (int, error) {
	n, failed := o.end()
	if err == nil && failed != 0 {
		err = failed
	}
	return n, err
}

// maxNow is what WriteNow writes with one system call, in bytes.
const maxNow = 64 << 10

// WriteNow writes what there is room for, and waits for nothing. It returns how many bytes that were; too little room is no error.
func (c *Conn) WriteNow(p []byte) (int, error) {
	var n int
	var failed syscall.Errno
	err := c.raw.Write(func(fd uintptr) bool {
		for n < len(p) && failed == 0 {
			var once int
			once, failed = send(fd, p[n:min(len(p), n+maxNow)])
			n += once
		}
		return true
	})
	if failed == syscall.EAGAIN {
		failed = 0
	}
	if err != nil || failed != 0 {
		return n, c.failure("write", err, failed)
	}
	return n, nil
}
