package main

import (
	"go/format"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSplitAll(t *testing.T) {
	file := func(body string) []byte { return []byte("package p\n\nfunc f() {\n" + body + "\n}\n") }
	for body, want := range map[string]string{
		"if err := g(); err != nil {}":           "if err := g(); err != nil {}",
		"if n, err = g(); err != nil {}":         "if n, err = g(); err != nil {}",
		"switch n = g(); { case n > 0: }":        "switch n = g(); { case n > 0: }",
		"if t.ready = true; other {}":            "t.ready = true\nif other {}",
		"if n++; n > 3 {}":                       "n++\nif n > 3 {}",
		"if a, b = 1, 2; a > 0 {}":               "a, b = 1, 2\nif a > 0 {}",
		"switch g(); n {}":                       "g()\nswitch n {}",
		"next: switch g(); n {}":                 "g()\nnext: switch n {}",
		"if a {} else if g(); b {} else { h() }": "if a {} else {\ng()\nif b {} else { h() }\n}",
		"if g(); a {\nif h(); b {\nreturn\n}\n}": "g()\nif a {\nh()\nif b {\nreturn\n}\n}",
	} {
		got, err := splitAll("p.go", file(body))
		require.NoError(t, err)
		formatted, err := format.Source(file(want))
		require.NoError(t, err)
		if string(got) != string(formatted) {
			t.Errorf("%s became\n%s", body, got)
		}
	}
}
