// Package packages looks into what `make release` makes: versions, files, scripts, and that two runs make the same bytes.
// It also installs the package on machines made of namespaces, and follows the manual there.
package packages
