// Package access tries who may do what on a real server: with passwords in either API, through
// shared directories, with certificates, and after a takeover from etcd 3.
//
// requests_test.go has the table of requests for keys. Add a row for each new route, and for each
// parameter that changes which keys a request reaches.
package access
