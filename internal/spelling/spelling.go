// Package spelling finds the name that was most likely meant by a misspelled one.
package spelling

import (
	"strings"

	"github.com/hbollon/go-edlib"
)

// `longest` is the maximum length of text that is compared with the candidates. Longer text is garbage, not a misspelling.
const longest = 100

// Nearest returns the candidate with the smallest edit distance from `written`, if that distance is small. Otherwise it returns the
// only candidate that ends in a dot followed by `written`, or else "". Case is ignored.
func Nearest(written string, candidates []string) string {
	if len(written) > longest {
		return ""
	}
	lower := strings.ToLower(written)
	best, changes := "", max(2, len(lower)/4)+1
	for _, c := range candidates {
		if d := edlib.OSADamerauLevenshteinDistance(lower, strings.ToLower(c)); d < changes || d == changes && c < best {
			best, changes = c, d
		}
	}
	if best == "" {
		return EndingIn("."+lower, candidates)
	}
	return best
}

// EndingIn returns the only candidate whose lower-case form ends in `ending`, or "".
func EndingIn(ending string, candidates []string) (found string) {
	for _, c := range candidates {
		if strings.HasSuffix(strings.ToLower(c), ending) {
			if found != "" {
				return ""
			}
			found = c
		}
	}
	return found
}

// Suggest returns "; did you mean x?" for the nearest candidate, or "".
func Suggest(written string, candidates []string) string {
	if c := Nearest(written, candidates); c != "" {
		return "; did you mean " + c + "?"
	}
	return ""
}
