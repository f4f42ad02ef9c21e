package config

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

// `nearest` returns the most likely intended candidate, or "". It prefers a candidate that ends with the written text, and
// otherwise takes the one with the smallest edit distance, if that distance is small.
func nearest(written string, candidates []string) string {
	if best := spelling.Nearest(written, candidates); best != "" {
		return best
	}
	ending := "_" + strings.TrimPrefix(strings.ToLower(written), strings.ToLower(variablePrefix))
	return spelling.EndingIn(ending, candidates)
}

// longestKey is the maximum length of a name that is treated as a misspelled key. A longer name gets no suggestion, and is
// shortened in messages.
const longestKey = 100

func didYouMean(written string, candidates []string) string {
	if len(written) > longestKey {
		return ""
	}
	if c := nearest(written, candidates); c != "" {
		return "; did you mean " + c + "?"
	}
	return ""
}

// Suggest returns "; did you mean x?" for the most likely intended candidate, or "".
func Suggest(written string, candidates []string) string { return didYouMean(written, candidates) }
