// Package spelling finds the name that was most likely meant by a misspelled one.
package spelling

import "strings"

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
		if d := distance(lower, strings.ToLower(c)); d < changes || d == changes && c < best {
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

// `distance` counts the edits that turn a into b (optimal string alignment). An edit inserts, deletes or replaces a letter, or
// swaps two adjacent letters.
func distance(a, b string) int {
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
