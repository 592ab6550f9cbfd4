// Package formats shows that today's program opens, whole, what each release has stored. It builds no
// earlier release: the data comes from package fixtures, with what the release showed of it.
// `make fixture` records the data of the last release.
package formats
