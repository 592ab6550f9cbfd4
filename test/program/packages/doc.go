// Package packages looks into what `make release` makes: versions, files, scripts, and that two runs make the same bytes.
package packages
