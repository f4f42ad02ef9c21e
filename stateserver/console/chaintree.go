package console

import (
	"fmt"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const (
	// nameLeft is the position of the names in a box, and indent is the width of one level of branches, in pixels.
	nameLeft, indent = 12, 13
	// deepest is the last level of branches that is indented further.
	deepest = 4
	// nameLength is the most characters of a name that is not indented. A level of branches and the word "sink" take some of those.
	nameLength, levelLength, sinkLength = 24, 2, 4
)

// chainLine is the line of an operator in the box of its chain.
type chainLine struct {
	operator *holdfastv1.Operator
	name     string
	// `input` is the index of the line whose records the operator gets, or -1.
	input int
	// `level` counts the forks before the operator. `branch` is set if the operator is one of several that read its input.
	level  int
	branch bool
}

// chainLines lists all operators of a chain, each branch in one piece.
func (j *job) chainLines(c *jobview.Chain) (all []chainLine) {
	readers := map[string][]*holdfastv1.Operator{}
	for i, o := range c.Shown {
		input := ""
		if i > 0 {
			input = shownInput(c, o)
		}
		readers[input] = append(readers[input], o)
	}
	var list func(uid string, input, level int)
	list = func(uid string, input, level int) {
		forks := len(readers[uid]) > 1
		if forks {
			level++
		}
		for _, o := range readers[uid] {
			all = append(all, chainLine{o, j.operatorName(o.GetUid()), input, level, forks && input >= 0})
			list(o.GetUid(), len(all)-1, level)
		}
	}
	list("", -1, 0)
	return all
}

// shownInput returns the uid of the nearest shown operator of the chain that is upstream of o, or "" if there is none.
func shownInput(c *jobview.Chain, o *holdfastv1.Operator) string {
	for _, before := range slices.Backward(c.Operators[:slices.Index(c.Operators, o)]) {
		if !slices.ContainsFunc(o.GetInputs(), func(in *holdfastv1.OperatorInput) bool { return in.GetOperatorUid() == before.GetUid() }) {
			continue
		}
		if slices.Contains(c.Shown, before) {
			return before.GetUid()
		}
		return shownInput(c, before)
	}
	return ""
}

func (l chainLine) left() int { return nameLeft + indent*min(l.level, deepest) }

func lineY(i int) int { return 23 + i*lineHeight }

// addNames writes the operators of a chain into its box, and connects each branch to its fork.
func (b *box) addNames(j *job, c *jobview.Chain) {
	var tree strings.Builder
	all, slow := j.chainLines(c), jobview.SlowFunction(c.Subtasks)
	for i, l := range all {
		name := label{X: l.left(), Y: lineY(i), Class: "next"}
		room := nameLength - levelLength*min(l.level, deepest)
		if l.operator.GetSink() != nil {
			b.Names = append(b.Names, label{X: boxWidth - 8, Y: name.Y, Text: "sink", Class: "sink"})
			room -= sinkLength
		}
		switch {
		case l.input < 0:
			name.Text, name.Class = cut(l.name, room-5), "first"
		case l.branch:
			name.Text = cut(l.name, room)
			fmt.Fprintf(&tree, "M%d %dV%dh7", name.X-indent+3, lineY(l.input)+4, name.Y-4)
		default:
			name.Text = "→ " + cut(l.name, room-3)
		}
		if slow != nil && slow.OperatorUID == l.operator.GetUid() {
			name.Class += " slow"
		}
		b.Names = append(b.Names, name)
	}
	b.Tree, b.Title = tree.String(), chainText(all)
}

// chainText describes a chain in one line, as in "a → b → c; b → d".
func chainText(all []chainLine) string {
	var text strings.Builder
	for i, l := range all {
		switch {
		case i == 0:
		case l.input == i-1:
			text.WriteString(" → ")
		case l.input < 0:
			text.WriteString("; ")
		default:
			text.WriteString("; " + all[l.input].name + " → ")
		}
		text.WriteString(l.name)
	}
	return text.String()
}
