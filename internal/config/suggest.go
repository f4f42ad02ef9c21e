package config

import (
	"strings"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

// nearest finds the candidate that was most likely meant, or "": one that ends
// with the whole of what was written, else the one with the fewest changed
// letters, if they are few.
func nearest(written string, candidates []string) string {
	if best := spelling.Nearest(written, candidates); best != "" {
		return best
	}
	ending := "_" + strings.TrimPrefix(strings.ToLower(written), strings.ToLower(variablePrefix))
	return spelling.EndingIn(ending, candidates)
}

// longestKey bounds what is compared with the keys: a line of garbage is no
// misspelling.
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

// Suggest is "; did you mean x?" for the candidate that was most likely meant, or "".
func Suggest(written string, candidates []string) string { return didYouMean(written, candidates) }
