// Package formats shows that today's program opens, whole, what a release of each data format has
// stored. It builds no earlier release: the data comes from package fixtures, with what the release
// showed of it. `make fixture RELEASE=VERSION` records the data of another release.
package formats
