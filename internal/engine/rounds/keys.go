package rounds

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// keyList holds keys of an operator, with their entries in the operator's states.
type keyList struct {
	op        *chain.Operator
	task      *task
	placement *chain.Placement
	keys      []byte
	ends      []int
	// `groups` holds the key group of each key in a co-partitioned task. `causes` holds the record or timer of the round that
	// brought each key.
	groups  []uint32
	causes  []int
	entries []workingcopy.Entry
	// `warmed` keeps the compiler from optimizing away the reads in the `warm` method.
	warmed uint32
}

func newKeyList(op *chain.Operator) keyList {
	return keyList{op: op, task: taskOf(op), placement: chain.NewPlacement(op.Runtime, op.Tables), entries: []workingcopy.Entry{}}
}

func (l *keyList) reset() {
	l.keys, l.ends, l.groups, l.causes = l.keys[:0], l.ends[:0], l.groups[:0], l.causes[:0]
}

// `add` registers the key of the current value, which the caller has appended to the field `keys`.
func (l *keyList) add() error {
	l.ends = append(l.ends, len(l.keys))
	l.causes = append(l.causes, l.task.Record)
	if l.op.Runtime.CoPartitioned() {
		l.groups = append(l.groups, l.task.Partition())
	}
	return l.op.Runtime.CheckKey(l.key(len(l.ends) - 1))
}

func (l *keyList) key(i int) []byte {
	from := 0
	if i > 0 {
		from = l.ends[i-1]
	}
	return l.keys[from:l.ends[i]:l.ends[i]]
}

// lookUp finds the entries of all keys, and fetches the missing ones. See task.fetch for the meaning of `all`.
func (l *keyList) lookUp(all bool) error {
	width := len(l.op.Tables)
	l.entries = slices.Grow(l.entries[:0], width*len(l.ends))[:width*len(l.ends)]
	l.op.FindEntries(l.groups, l.keys, l.ends, l.entries)
	for i := 0; l.placement != nil && l.task.timers == nil && i < len(l.ends); i++ {
		if i > 0 && !l.entries[i*width].Loading() {
			continue
		}
		if err := l.placement.Look(l.task.Run.Record(l.causes[i]), l.key(i)); err != nil {
			return l.task.breaks(err)
		}
	}
	return l.task.fetch(l.entries, all)
}

// `warm` loads entries into the CPU cache. Call `warm` for each key in order. The entries were looked up too long ago to still be
// cached, and after a call the goroutine often runs on another core.
func (l *keyList) warm(i int) { l.warmed += l.op.WarmAhead(l.entries, i) }

// warmAll loads the entries of all keys and their values into the CPU cache.
func (l *keyList) warmAll() {
	l.warmed += workingcopy.Warm(l.entries) + workingcopy.WarmValues(l.entries)
}

// `use` makes the i-th key the current one.
func (l *keyList) use(i int) {
	width := len(l.op.Tables)
	l.op.Current, l.op.Key = l.entries[i*width:(i+1)*width], l.key(i)
}
