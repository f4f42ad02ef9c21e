// Package observing tests docs/observing.md with real nodes, and the same program in every language.
package observing
