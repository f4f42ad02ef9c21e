package console

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Limits on each side of a comparison. Both sides are held in memory, because a job's state arrives in a different order than a
// directory's.
const (
	maxComparedKeys  = 100_000
	maxComparedBytes = 32 << 20
	// differencesShown limits the number of rows that are shown. All differences are still counted.
	differencesShown = 200
)

// entryID identifies an entry within a state.
type entryID struct {
	subtask uint32 // of an operator state
	key     string
}

type contents map[entryID][]byte

func diffPage(r *reader, p *page) error {
	a, b := cmp.Or(r.query("a-directory"), r.query("a")), cmp.Or(r.query("b-directory"), r.query("b"))
	origins, err := r.origins(r.query("a"), r.query("b"))
	if err != nil {
		return err
	}
	p.add(block{Title: "Compare two checkpoints", Form: &form{Path: r.path + "/state/diff", Submit: "Compare", Tone: primary, Fields: []field{
		r.stateField(),
		{Kind: "select", Name: "a", Label: "Before", Value: cmp.Or(r.query("a"), fromLatest), Options: origins},
		{Kind: "text", Name: "a-directory", Label: "Or a directory before", Value: r.query("a-directory")},
		{Kind: "select", Name: "b", Label: "After", Value: cmp.Or(r.query("b"), fromLive), Options: origins},
		{Kind: "text", Name: "b-directory", Label: "Or a directory after", Value: r.query("b-directory")},
	}}, Note: fmt.Sprintf("The job retains %s. Savepoints stay until they are disposed of.", plural(max(r.GetSpec().GetCheckpoint().GetNumRetained(), 1), "checkpoint"))})
	if a == "" || b == "" {
		return nil
	}
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	default:
		return refusal(http.StatusTooManyRequests, "This node is busy with another comparison. Try again in a moment.")
	}
	ctx, cancel := context.WithTimeout(r.ctx, longWait)
	defer cancel()
	r.ctx = ctx
	var before, after contents
	first, err := r.at(a, func(o origin) (err error) { before, err = r.whole(o); return err })
	if err != nil {
		return err
	}
	second, err := r.at(b, func(o origin) (err error) { after, err = r.whole(o); return err })
	if err != nil {
		return err
	}
	tiles, t := r.compare(before, after)
	p.add(block{Tiles: tiles}, block{Title: t.Name, Text: fmt.Sprintf("From %s to %s.", first, second), Table: t})
	return nil
}

// `whole` reads an entire state into memory. It concatenates the parts of a large list or map.
func (r *reader) whole(o origin) (contents, error) {
	all, used := contents{}, 0
	fits := func() bool { return len(all) <= maxComparedKeys && used <= maxComparedBytes }
	err := r.scan(o, "", exportEntries, func(entries []*holdfastv1.StateEntry, _ string) bool {
		for _, e := range entries {
			at := entryID{key: string(e.GetKey())}
			if r.declared.OperatorState != nil {
				at.subtask = e.GetKeyGroup()
			}
			all[at] = append(all[at], e.GetValue()...)
			used += len(e.GetKey()) + len(e.GetValue())
		}
		return fits()
	})
	if err == nil && !fits() {
		return nil, refusal(http.StatusUnprocessableEntity, "The console compares states of up to %s keys and %s, and %s has more. The command “holdfast diff” compares savepoints of any size.",
			count(maxComparedKeys), humanize.IBytes(maxComparedBytes), o)
	}
	return all, err
}

func (r *reader) compare(before, after contents) ([]fact, *table) {
	var differing []entryID
	var added, removed, changed int
	for at, old := range before {
		switch now, there := after[at]; {
		case !there:
			removed++
		case !bytes.Equal(old, now):
			changed++
		default:
			continue
		}
		differing = append(differing, at)
	}
	for at := range after {
		if _, there := before[at]; !there {
			added, differing = added+1, append(differing, at)
		}
	}
	slices.SortFunc(differing, func(a, b entryID) int { return cmp.Or(cmp.Compare(a.subtask, b.subtask), cmp.Compare(a.key, b.key)) })
	t := newTable("Differences", "The two are the same.", "*Key", "Subtask", "Change", "*Before", "*After")
	t.Omitted = max(len(differing)-differencesShown, 0)
	for _, at := range differing[:len(differing)-t.Omitted] {
		var e entry
		side := func(in contents) (cell, bool) {
			value, there := in[at]
			if !there {
				return text(""), false
			}
			e = r.decode(&holdfastv1.StateEntry{Key: []byte(at.key), KeyGroup: at.subtask, Value: value, Found: true})
			c := e.valueCell()
			return c.noted(cmp.Or(c.Note, e.Updated)), true
		}
		old, was := side(before)
		now, is := side(after)
		change := cell{Text: "CHANGED", Tone: warn}
		if !was {
			change = cell{Text: "ADDED", Tone: good}
		} else if !is {
			change = cell{Text: "REMOVED", Tone: bad}
		}
		t.add(e.keyCell(), known(e.Subtask, count), change, old, now)
	}
	return []fact{{"Added", number(added)}, {"Removed", number(removed)}, {"Changed", number(changed)}, {"Unchanged", number(len(before) - removed - changed)}}, t.compact()
}
