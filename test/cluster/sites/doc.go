// Package sites runs clusters over three sites, of which two are close to each other and one is far
// away. It tests --site and --avoid-leadership on real processes. The tests have the build tag long.
package sites
