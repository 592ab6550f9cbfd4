// Package access tries who may do what on a real server: with passwords in either API, through
// shared directories, with certificates, and after a takeover from etcd 3.
package access
