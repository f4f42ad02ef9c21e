package chain

import (
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// keyedStage runs a function with keyed state. At the head of a chain, the stage collects a whole run of records first, so that the
// state of all keys in the run can be fetched in one request. After another stage, a keyedStage processes each value immediately.
type keyedStage[IN any] struct {
	op     *Operator
	task   *Task
	encode func(dst []byte, v IN) []byte
	Handler[IN]
	scratch []byte

	values  []IN
	records []int
	// `keys` holds the concatenated keys of the values, and `ends` holds the offset at which each key ends. In a co-partitioned
	// job, `groups` holds the key group of each key.
	keys    []byte
	ends    []int
	groups  []uint32
	entries []workingcopy.Entry
	next    int
	warmed  uint32
	// placement is nil if there is no need to check that the source is partitioned by the key.
	placement *Placement
}

// warmValues is the number of values whose entries are loaded into the CPU cache at a time.
const warmValues = 64

// find appends the state entries of v's key to dst.
func (k *keyedStage[IN]) find(dst []workingcopy.Entry, v IN) ([]workingcopy.Entry, error) {
	k.scratch = k.encode(k.scratch[:0], v)
	if err := k.op.Runtime.CheckKey(k.scratch); err != nil {
		return dst, err
	}
	group := uint32(0)
	if k.op.Runtime.CoPartitioned() {
		group = k.task.Partition()
	}
	for _, t := range k.op.Tables {
		dst = append(dst, t.Entry(group, k.scratch))
	}
	return dst, nil
}

// `collect` buffers a value at the head of a chain. This is the first of the two steps.
func (k *keyedStage[IN]) collect(v IN) error {
	k.values = append(k.values, v)
	k.records = append(k.records, k.task.Record)
	return nil
}

// lookUp finds the state entries of all collected values.
func (k *keyedStage[IN]) lookUp() error {
	if len(k.values) == 0 {
		k.entries = k.entries[:0]
		return nil
	}
	keys, ends := k.keys[:0], slices.Grow(k.ends[:0], len(k.values))
	for _, v := range k.values {
		from := len(keys)
		keys = k.encode(keys, v)
		if err := k.op.Runtime.CheckKey(keys[from:]); err != nil {
			return err
		}
		ends = append(ends, len(keys))
	}
	k.keys, k.ends = keys, ends
	if k.op.Runtime.CoPartitioned() {
		k.groups = k.groups[:0]
		for _, n := range k.records {
			k.groups = append(k.groups, k.task.Run.Partition(n))
		}
	}
	width := len(k.op.Tables)
	k.entries = slices.Grow(k.entries[:0], width*len(k.ends))[:width*len(k.ends)]
	k.op.FindEntries(k.groups, k.keys, k.ends, k.entries)
	if k.placement == nil {
		return nil
	}
	return k.lookAtPlacement(width)
}

// lookAtPlacement checks that keys come from the expected partition. It checks the keys that are new to the working copy. It also
// checks the first key of the run, because some states never fetch keys.
func (k *keyedStage[IN]) lookAtPlacement(width int) error {
	from := 0
	for i, end := range k.ends {
		if i == 0 || k.entries[i*width].Loading() {
			if err := k.placement.Look(k.task.Run.Record(k.records[i]), k.keys[from:end]); err != nil {
				return err
			}
		}
		from = end
	}
	return nil
}

// fault implements stage.
func (k *keyedStage[IN]) fault() (record int, operator string, why error) {
	for i, v := range k.values {
		if why := k.keyFault(v); why != nil {
			return k.records[i], k.op.UID, why
		}
	}
	return 0, "", nil
}

// keyFault returns the error that prevents computing the key of v.
func (k *keyedStage[IN]) keyFault(v IN) (why error) {
	defer func() {
		if r := recover(); r != nil {
			why = slot.Panic{Value: r}
		}
	}()
	return k.op.Runtime.CheckKey(k.encode(nil, v))
}

func (k *keyedStage[IN]) drop(failed func(record int) bool) {
	k.values, k.records = without(k.values, k.records, failed)
}

func (k *keyedStage[IN]) skip(record int) {
	for k.next < len(k.records) && k.records[k.next] <= record {
		k.next++
	}
}

func (k *keyedStage[IN]) rewind(record int) { k.next, _ = slices.BinarySearch(k.records, record) }

// `process` processes the collected records with indexes in [n, to).
func (k *keyedStage[IN]) process(n, to int) (int, error) {
	if k.Batch != nil && k.task.Guard == nil {
		return to, k.processBatch()
	}
	if k.next == 0 && len(k.op.Ahead) > 0 {
		if err := k.fetchAhead(); err != nil {
			return n, err
		}
	}
	width, timed := len(k.op.Tables), k.op.Timed
	defer func() { k.op.Current = nil }()
	for more := true; more; more = n < to && k.task.Runtime.MayGoOn() {
		k.task.Record = n
		for k.next < len(k.values) && k.records[k.next] == n {
			i := k.next
			k.next++
			k.warmed += k.op.WarmAhead(k.entries, i)
			if k.Batch != nil { // if records may fail, the batch function gets one at a time
				if err := k.run(k.values[i], k.entries[i*width:(i+1)*width]); err != nil {
					return n, err
				}
				continue
			}
			k.op.Current = k.entries[i*width : (i+1)*width]
			if timed {
				k.op.Key = k.keyOf(i)
			}
			if err := k.Value(k.values[i]); err != nil {
				return n, err
			}
		}
		n++
	}
	return n, nil
}

// keyOf returns the encoded key of the i-th value.
func (k *keyedStage[IN]) keyOf(i int) []byte {
	from := 0
	if i > 0 {
		from = k.ends[i-1]
	}
	return k.keys[from:k.ends[i]]
}

// processBatch gives all values of the run to a batch function at once.
func (k *keyedStage[IN]) processBatch() error {
	if k.next == len(k.values) {
		return nil
	}
	k.next = len(k.values)
	k.task.together = k.records[0] != k.records[len(k.records)-1]
	defer func() { k.task.together = false }()
	return k.runBatch(&Batch[IN]{task: k.task, op: k.op, values: k.values, entries: k.entries, records: k.records})
}

func (k *keyedStage[IN]) reset() {
	clear(k.values)
	clear(k.entries)
	k.values, k.records, k.entries, k.next = k.values[:0], k.records[:0], k.entries[:0], 0
}

// `direct` collects and processes a value in one call.
func (k *keyedStage[IN]) direct(v IN) error {
	entries, err := k.find(make([]workingcopy.Entry, 0, len(k.op.Tables)), v)
	if err != nil {
		return err
	}
	missing := false
	for _, e := range entries {
		if e.Loading() {
			e.NoteMiss()
			missing = true
		}
	}
	if missing {
		if err := k.op.Runtime.Fetch(); err != nil {
			return err
		}
	}
	return k.run(v, entries)
}

func (k *keyedStage[IN]) runBatch(b *Batch[IN]) error {
	err := k.Batch(b)
	k.op.Current = nil
	return err
}

func (k *keyedStage[IN]) run(v IN, entries []workingcopy.Entry) error {
	if k.Batch != nil {
		return k.runBatch(&Batch[IN]{task: k.task, op: k.op, values: []IN{v}, entries: entries})
	}
	k.op.Current, k.op.Key = entries, k.scratch
	err := k.Value(v)
	k.op.Current = nil
	return err
}

// keyedInput returns the function that receives the input values of a keyed operator.
func keyedInput[IN any](b *Builder, direct bool, op *Operator, by *Keying[IN], h Handler[IN]) func(IN) error {
	if s := b.Task.Scheduler; s != nil {
		return s.KeyedInput(b, op, h.Value).(func(IN) error)
	}
	stage := &keyedStage[IN]{op: op, task: b.Task, encode: by.Encode, entries: []workingcopy.Entry{}, placement: NewPlacement(b.Runtime, op.Tables), Handler: h}
	if direct {
		return stage.direct
	}
	b.Task.stages = append(b.Task.stages, stage)
	if stage.Batch != nil {
		b.Task.whole = true
		b.Runtime.TakesRuns()
	}
	return stage.collect
}

// Ahead names the map entry that a value will need, so that the entry can be prefetched.
type Ahead struct {
	State int
	Entry func(v any) (key string, ok bool)
}

// fetchAhead fetches the map entries that Prefetch has named for the values of the run.
func (k *keyedStage[IN]) fetchAhead() error {
	var parts []*workingcopy.Part
	for _, a := range k.op.Ahead {
		for i, v := range k.values {
			e := k.entries[i*len(k.op.Tables)+a.State]
			if !e.Divided() {
				continue
			}
			if key, ok := a.Entry(v); ok && !e.MapKnows(key) {
				parts = append(parts, e.WantCell(key))
			}
		}
	}
	if len(parts) == 0 {
		return nil
	}
	if err := k.op.Runtime.Fetch(); err != nil {
		return err
	}
	for _, p := range parts {
		if err := p.Learn(); err != nil {
			return err
		}
	}
	return nil
}

// Batch holds one or more values of a keyed stream, in stream order. It is valid until the handler returns.
type Batch[T any] struct {
	task    *Task
	op      *Operator
	values  []T
	entries []workingcopy.Entry
	records []int // indexes into the task's run; nil means the current record
	warmed  uint32
}

// Values returns the values, which must not be modified.
func (b *Batch[T]) Values() []T { return b.values }

// Use makes the key of value i the current key.
func (b *Batch[T]) Use(i int) {
	width := len(b.op.Tables)
	b.warmed += b.op.WarmAhead(b.entries, i)
	b.op.Current = b.entries[i*width : (i+1)*width]
	if b.records != nil {
		b.task.Record = b.records[i]
	}
}
