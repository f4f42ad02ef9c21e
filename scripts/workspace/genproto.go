//go:build never

// Package workspace is never built. Its import keeps a requirement in go.mod that `go mod tidy` would drop.
//
// github.com/cockroachdb/errors requires a version of google.golang.org/genproto from before googleapis/rpc became a module of its own.
// A go.work that uses this module sees that version, and then finds the packages of googleapis/rpc in two modules. The small module
// below requires a later genproto. If go.mod required that version itself, every user would download it. And `go install MODULE@VERSION`
// refuses a module with an exclude directive.
package workspace

import _ "github.com/googleapis/gax-go/v2/callctx" // imports nothing itself
