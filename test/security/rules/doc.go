// Package rules tests `pando auth who`, `pando auth export` and `pando auth import` against real servers,
// and measures them with many users. Their laws are in test/security/law.
package rules
