package generated

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// compareLines returns how the results of a job differ from those of the reference. got is in the order of the sink.
func compareLines(j job.Job, want, got []string) []string {
	if j.Hasty {
		want, got = final(j, want), final(j, got)
	}
	counts := map[string]int{}
	for _, line := range want {
		counts[line]++
	}
	for _, line := range got {
		counts[line]--
	}
	var problems []string
	for _, line := range slices.Sorted(maps.Keys(counts)) {
		if n := counts[line]; n > 0 {
			problems = append(problems, fmt.Sprintf("missing result %q (%d times)", line, n))
		} else if n < 0 {
			problems = append(problems, fmt.Sprintf("unexpected result %q (%d times)", line, -n))
		}
	}
	return problems
}

// final returns what does not depend on pace where the clock closes windows. That is the last result of each window, without the
// sessions that a revision has replaced. A window with a late output is not revised, so it must have counted or put out each item.
func final(j job.Job, lines []string) []string {
	var others []string
	last, items := map[string]string{}, map[string]int{}
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) != 4 {
			others = append(others, line)
			continue
		}
		id, isLate := strings.CutSuffix(words[0], ".late")
		of := id + " " + words[1] + " "
		switch n := j.Node(id); {
		case n == nil || n.Kind != job.Window || n.Count > 0:
			others = append(others, line)
		case countsResults(j, *n): // judgeRevisions compares these with the totals
		case isLate:
			items[of]++
		case n.LateOutput:
			count, _ := strconv.Atoi(words[3]) // anything else counts as no item, and shows as a difference
			items[of] += count
		default:
			windows := strings.Split(words[2], "~")
			for _, replaced := range windows[1:] {
				delete(last, of+replaced)
			}
			last[of+windows[0]] = words[3]
		}
	}
	for window, n := range last {
		others = append(others, window+" "+n)
	}
	for of, count := range items {
		others = append(others, fmt.Sprint(of, "counted or late ", count))
	}
	return others
}

// Traits names what a case uses, for choosing cases and for counting what a run has covered.
func Traits(c job.Case) []string {
	has := map[string]bool{"strict": c.Job.Strict, "files": c.Job.Files, "hasty": c.Job.Hasty, "parallel": c.Job.Parallelism > 1}
	if in, err := inspect(c); err == nil {
		has["stragglers"] = in.stragglers
	}
	for _, n := range c.Job.Nodes {
		has[string(n.Kind)] = true
		for trait, applies := range map[string]bool{
			"sessions": n.Gap > 0, "sliding": n.Size > 0 && n.Slide > 0, "by-count": n.Count > 0, "lateness": n.Lateness > 0,
			"late-output": n.LateOutput, "second-window": countsResults(c.Job, n), "failures": n.Fails > 0, "own-policy": n.Policy != "", string(c.Job.PolicyOf(n)): n.Fails > 0,
		} {
			has[trait] = has[trait] || applies
		}
	}
	for _, round := range c.Rounds {
		has[string(round.Event)] = round.Event != ""
	}
	maps.DeleteFunc(has, func(_ string, applies bool) bool { return !applies })
	return slices.Sorted(maps.Keys(has))
}
