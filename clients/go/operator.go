package holdfast

import (
	"context"
	"log/slog"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// operatorContext is the RuntimeContext of one operator in one attempt, or, with
// rt nil, while the job is planned.
type operatorContext struct {
	jobName string
	uid     string
	keyed   bool
	rt      *slot.Runtime
	log     *slog.Logger
	opened  bool
	states  []*holdfastv1.StateDescriptor
	// operatorStates are declared with what gives their contents.
	operatorStates []*holdfastv1.OperatorStateDescriptor
	contents       []func() []byte
	// restored is what an operator state begins with; nil while the job is planned.
	restored func(uid, state string) []byte
	tables   []*workingcopy.Table
	// current has the entries of the key in hand, one a state; nil between
	// records.
	current []workingcopy.Entry
	// key is the encoded key in hand, where the function has asked for its TimerService.
	key []byte
	// ahead are the entries of maps that records are known to need.
	ahead []ahead
	// sides are the side outputs that the function has opened, and sideError is what failed behind one.
	sides     []sideOutput
	sideError error
	// timed: the function has asked for its TimerService; fires: it has OnTimer.
	timed, fires bool
	// time is nil before the first record.
	time *timing
	// builtIn is set for a window or a join, and waitsForTable for a plain table join.
	builtIn, waitsForTable bool
	// task and node are nil while the job is planned. counts is where those of the operator begin in the task's.
	task   *task
	node   *node
	counts int
	// rowTypes are the types of the states in which a window or a join of the simple mode keeps values, by name.
	rowTypes map[string]string
	// folding is nil unless it is a window of the simple mode whose values the program folds.
	folding *foldedByProgram
	// guard is nil where nothing is ever taken back.
	guard *guard
}

// count adds one to a count of the operator.
func (op *operatorContext) count(of countOf) { op.task.counts.values[op.counts+int(of)]++ }

// undo notes how to take back a change of operator state.
func (op *operatorContext) undo(change func()) {
	if op.guard != nil {
		op.guard.undo = append(op.guard.undo, change)
	}
}

func (op *operatorContext) JobName() string            { return op.jobName }
func (op *operatorContext) OperatorUID() string        { return op.uid }
func (op *operatorContext) Logger() *slog.Logger       { return op.log }
func (op *operatorContext) operator() *operatorContext { return op }

func (op *operatorContext) SubtaskIndex() int {
	if op.rt == nil {
		return 0
	}
	return op.rt.SubtaskIndex()
}

func (op *operatorContext) Parallelism() int {
	if op.rt == nil {
		return 1
	}
	return op.rt.Parallelism()
}

func (op *operatorContext) Context() context.Context {
	if op.rt == nil {
		return context.Background()
	}
	return op.rt.Context()
}

func (op *operatorContext) Attempt() uint64 {
	if op.rt == nil {
		return 0
	}
	return op.rt.Attempt()
}

// open opens a function that wants it.
func (op *operatorContext) open(fn any) error {
	defer func() { op.opened = true }()
	if rich, ok := fn.(RichFunction); ok {
		return rich.Open(op)
	}
	return nil
}

func closeFunction(fn any) error {
	if c, ok := fn.(Closer); ok {
		return c.Close()
	}
	return nil
}

// instance is a function of its own for an attempt: attempts of several slots
// run at the same time, and what Open puts into the fields belongs to one.
func instance[F any](fn F) F {
	v := reflect.ValueOf(fn)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return fn
	}
	c := reflect.New(v.Elem().Type())
	c.Elem().Set(v.Elem())
	return c.Interface().(F)
}

// keyedStage runs a function with keyed state. At the head of a chain it is
// given a whole run of records first, so that their keys can be asked for at
// once; behind another stage each value is processed as it comes.
type keyedStage[IN any] struct {
	op     *operatorContext
	task   *task
	encode func(dst []byte, v IN) []byte
	handler[IN]
	scratch []byte

	values  []IN
	records []int
	// keys are those of values one after the other, ends where they end, and groups
	// the key groups of a co-partitioned job.
	keys    []byte
	ends    []int
	groups  []uint32
	entries []workingcopy.Entry
	next    int
	warmed  uint32
	// placement is nil where the source need not be partitioned by the key, or may be otherwise.
	placement *placement
}

// warmValues is for how many values the entries are brought into the processor's cache at a time.
const warmValues = 64

// warmAhead is called for one value after the other, each with width entries. It has the processor wait for those of many at once.
func warmAhead(entries []workingcopy.Entry, i, width int) uint32 {
	if i%warmValues != 0 {
		return 0
	}
	return workingcopy.Warm(entries[i*width : min((i+warmValues)*width, len(entries))])
}

// find appends the entries of a value's key.
func (k *keyedStage[IN]) find(dst []workingcopy.Entry, v IN) ([]workingcopy.Entry, error) {
	k.scratch = k.encode(k.scratch[:0], v)
	if err := k.op.rt.CheckKey(k.scratch); err != nil {
		return dst, err
	}
	group := uint32(0)
	if k.op.rt.CoPartitioned() {
		group = k.task.partition()
	}
	for _, t := range k.op.tables {
		dst = append(dst, t.Entry(group, k.scratch))
	}
	return dst, nil
}

// collect is the first step of a value at the head of a chain.
func (k *keyedStage[IN]) collect(v IN) error {
	k.values = append(k.values, v)
	k.records = append(k.records, k.task.record)
	return nil
}

// lookUp finds the entries of everything that was collected.
func (k *keyedStage[IN]) lookUp() error {
	if len(k.values) == 0 {
		k.entries = k.entries[:0]
		return nil
	}
	keys, ends := k.keys[:0], slices.Grow(k.ends[:0], len(k.values))
	for _, v := range k.values {
		from := len(keys)
		keys = k.encode(keys, v)
		if err := k.op.rt.CheckKey(keys[from:]); err != nil {
			return err
		}
		ends = append(ends, len(keys))
	}
	k.keys, k.ends = keys, ends
	if k.op.rt.CoPartitioned() {
		k.groups = k.groups[:0]
		for _, n := range k.records {
			k.groups = append(k.groups, k.task.run.Partition(n))
		}
	}
	width := len(k.op.tables)
	k.entries = slices.Grow(k.entries[:0], width*len(k.ends))[:width*len(k.ends)]
	for j, t := range k.op.tables {
		t.Entries(k.groups, k.keys, k.ends, k.entries[j:], width)
	}
	if k.placement == nil {
		return nil
	}
	return k.lookAtPlacement(width)
}

// lookAtPlacement looks at the keys that are new, and at the first one for states that ask for no keys.
func (k *keyedStage[IN]) lookAtPlacement(width int) error {
	from := 0
	for i, end := range k.ends {
		if i == 0 || k.entries[i*width].Loading() {
			if err := k.placement.look(k.task.run.Record(k.records[i]), k.keys[from:end]); err != nil {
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
			return k.records[i], k.op.uid, why
		}
	}
	return 0, "", nil
}

// keyFault tells why a value has no key.
func (k *keyedStage[IN]) keyFault(v IN) (why error) {
	defer func() {
		if r := recover(); r != nil {
			why = slot.Panic{Value: r}
		}
	}()
	return k.op.rt.CheckKey(k.encode(nil, v))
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

// process is the second step of some records.
func (k *keyedStage[IN]) process(n, to int) (int, error) {
	if k.batch != nil && k.task.guard == nil {
		return to, k.processBatch()
	}
	if k.next == 0 && len(k.op.ahead) > 0 {
		if err := k.fetchAhead(); err != nil {
			return n, err
		}
	}
	width, timed := len(k.op.tables), k.op.timed
	defer func() { k.op.current = nil }()
	for more := true; more; more = n < to && k.task.rt.MayGoOn() {
		k.task.record = n
		for k.next < len(k.values) && k.records[k.next] == n {
			i := k.next
			k.next++
			if i%warmValues == 0 {
				next := k.entries[i*width : min((i+warmValues)*width, len(k.entries))]
				if k.warmed += workingcopy.Warm(next); timed { // a key with several open windows has a longer value
					k.warmed += workingcopy.WarmValues(next)
				}
			}
			if k.batch != nil { // of records that may fail it gets one at a time
				if err := k.run(k.values[i], k.entries[i*width:(i+1)*width]); err != nil {
					return n, err
				}
				continue
			}
			k.op.current = k.entries[i*width : (i+1)*width]
			if timed {
				k.op.key = k.keyOf(i)
			}
			if err := k.value(k.values[i]); err != nil {
				return n, err
			}
		}
		n++
	}
	return n, nil
}

// keyOf is the encoded key of the i-th value.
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
	return k.runBatch(&KeyedBatch[IN]{task: k.task, op: k.op, values: k.values, entries: k.entries, records: k.records})
}

func (k *keyedStage[IN]) reset() {
	clear(k.values)
	clear(k.entries)
	k.values, k.records, k.entries, k.next = k.values[:0], k.records[:0], k.entries[:0], 0
}

// direct does both steps at once.
func (k *keyedStage[IN]) direct(v IN) error {
	entries, err := k.find(make([]workingcopy.Entry, 0, len(k.op.tables)), v)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Loading() {
			continue
		}
		if err := k.op.rt.Fetch(); err != nil {
			return err
		}
	}
	return k.run(v, entries)
}

func (k *keyedStage[IN]) runBatch(b *KeyedBatch[IN]) error {
	err := k.batch(b)
	k.op.current = nil
	return err
}

func (k *keyedStage[IN]) run(v IN, entries []workingcopy.Entry) error {
	if k.batch != nil {
		return k.runBatch(&KeyedBatch[IN]{task: k.task, op: k.op, values: []IN{v}, entries: entries})
	}
	k.op.current, k.op.key = entries, k.scratch
	err := k.value(v)
	k.op.current = nil
	return err
}
