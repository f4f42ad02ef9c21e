package expr

import (
	"regexp"
	"slices"
)

// Go and PostgreSQL agree on the longest match, but not always on its groups. PostgreSQL makes earlier parts as long as possible, while
// Go takes the first division that backtracking finds. These are the same for a sequence of repeated sets, because one division then has
// all boundaries at their latest. This file recognizes such sequences, with simple choices at places that are certain.

// length returns the least number of characters that a sequence matches, and whether it always matches that number.
func length(sequence []atom) (least int, fixed bool) {
	fixed = true
	for _, a := range sequence {
		once := min(len(a.set), 1)
		for i, branch := range a.branches {
			n, ok := length(branch)
			fixed = fixed && ok && (i == 0 || n == once)
			if i == 0 || n < once {
				once = n
			}
		}
		least += once * a.min
		fixed = fixed && a.min == a.max
	}
	return least, fixed
}

func hasCaptures(sequence []atom) bool {
	return slices.ContainsFunc(sequence, func(a atom) bool { return a.captures || slices.ContainsFunc(a.branches, hasCaptures) })
}

// isSimpleChoice reports whether each branch of a group has a fixed length, and no groups that capture.
func (a atom) isSimpleChoice() bool {
	return !slices.ContainsFunc(a.branches, func(branch []atom) bool {
		_, fixed := length(branch)
		return !fixed || hasCaptures(branch)
	})
}

// longestFirst returns the branches in the order in which backtracking must try them.
func (a atom) longestFirst() [][]atom {
	if len(a.branches) == 1 || !a.isSimpleChoice() {
		return a.branches
	}
	return slices.SortedStableFunc(slices.Values(a.branches), func(x, y []atom) int {
		m, _ := length(x)
		n, _ := length(y)
		return n - m
	})
}

// flatten replaces the groups that have neither alternatives nor a quantifier by their content.
func flatten(sequence []atom) (flat []atom) {
	for _, a := range sequence {
		if len(a.branches) == 1 && a.min == 1 && a.max == 1 {
			flat = append(flat, flatten(a.branches[0])...)
		} else {
			flat = append(flat, a)
		}
	}
	return flat
}

// capturesAlike reports whether Go surely finds the same groups as PostgreSQL.
func capturesAlike(whole atom) bool {
	if len(whole.branches) == 1 && len(whole.branches[0]) == 1 {
		if only := whole.branches[0][0]; only.min == 1 && only.max == 1 && !slices.ContainsFunc(only.branches, hasCaptures) {
			return true // the only group is the match
		}
	}
	sequence := flatten([]atom{whole})
	certain := true // the start of the current atom is the same in all divisions
	for i, a := range sequence {
		_, fixed := length(sequence[i : i+1])
		switch {
		case a.branches == nil:
			certain = certain && (fixed || stopsBefore(a, sequence[i+1:]))
		case fixed && a.max == 1 && a.isSimpleChoice():
		case i == len(sequence)-1 && certain && !hasCaptures(sequence[i:]):
		case certain && a.triesLongestFirst():
			certain = false
		default:
			return false
		}
	}
	return true
}

// triesLongestFirst reports whether a group is a simple choice, or an optional sequence of sets.
func (a atom) triesLongestFirst() bool {
	least, _ := length([]atom{{branches: a.branches, min: 1, max: 1}})
	if a.max != 1 || a.min == 0 && least == 0 {
		return false
	}
	return a.isSimpleChoice() || len(a.branches) == 1 && !slices.ContainsFunc(flatten(a.branches[0]), func(inner atom) bool { return inner.branches != nil })
}

// stopsBefore reports whether the rest of a pattern cannot begin with a character of a repeated set.
func stopsBefore(repeated atom, rest []atom) bool {
	set := regexp.MustCompile("(?s)" + repeated.set)
	excluded := func(a atom) bool { return a.literal != "" && !set.MatchString(a.literal) }
	for _, next := range rest {
		if next.branches == nil && !excluded(next) {
			return next.anchor == "$"
		}
		for _, branch := range next.branches {
			if flat := flatten(branch); len(flat) == 0 || flat[0].anchor != "$" && (flat[0].min == 0 || !excluded(flat[0])) {
				return false
			}
		}
		if next.min > 0 {
			break
		}
	}
	return true
}
