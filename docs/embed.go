// Package docs is the manual, as it is built into the server: an operator who repairs a cluster may have no other way to read it.
package docs

import "embed"

// Files are the pages of the manual in Markdown, and what they show and link to, by their paths below docs.
//
//go:embed *.md *.yml *.yaml *.json *.service benchmarks dev images reference
var Files embed.FS

// Changelog is the text of CHANGELOG.md. That file lies outside this folder, so package main embeds it,
// and sets this variable before anything runs. It is empty in other programs.
var Changelog string
