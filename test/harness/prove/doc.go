// Package prove has prove.sh, which is the script behind `make prove`, and that script's test.
package prove
