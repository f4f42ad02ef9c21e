// Package observing tests docs/guides/observing.md with real nodes, and the same program in every language.
package observing
