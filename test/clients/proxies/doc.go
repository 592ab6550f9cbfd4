// Package proxies has no code of its own. Its tests run the configurations of docs/reference/proxy.md with
// nginx, HAProxy and Caddy, in a network of their own that has the addresses of that page.
//
// The Python client etcd3gw has to get every event.
package proxies
