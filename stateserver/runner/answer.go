package runner

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// answerReader validates and applies the program's answer to a batch.
type answerReader struct {
	*instance
	checker
	batch *rounds.Batch
	to    rounds.Effects
	// `emitted` counts the records on outputs that some step reads.
	emitted int
	// `next` is the instance that the program may answer for in advance, or nil. ofNext collects that answer.
	next   *instance
	ofNext []*simplev1.Answer
	// prefixBytes is the total size of the answer's prefixes. `joined` holds the last value that had a prefix.
	prefixBytes int
	joined      []byte
}

// maxPrefixBytes limits the prefixes of an answer, so that a small answer cannot add much to the state.
const maxPrefixBytes = 16 << 20

// take handles one message of the answer.
func (a *answerReader) take(m *simplev1.Answer) error {
	a.noteNext(m)
	if a.err != nil {
		return a.failed("S33", nil)
	}
	for _, c := range m.GetChanges() {
		if err := a.changes(c); err != nil || a.err != nil {
			return a.failed("S9", err)
		}
	}
	if err := a.timers(m.GetTimers()); err != nil || a.err != nil {
		return a.failed("S11", err)
	}
	for _, o := range m.GetOutputs() {
		if err := a.output(o); err != nil || a.err != nil {
			return a.failed("S8", err)
		}
	}
	return a.failed("S11", a.postponed(m))
}

// noteNext keeps the part of the next instance's answer that a message has. The checks make sure that all output fits into one call
// of that instance.
func (a *answerReader) noteNext(m *simplev1.Answer) {
	if m.GetNext() == nil && a.ofNext == nil {
		return
	}
	records := a.emitted
	for _, o := range m.GetOutputs() {
		records += int(o.GetRecords().GetCount())
		if o.GetRecords().GetValues() != nil {
			a.fail("an answer with next must have no values")
		}
	}
	switch {
	case a.next == nil:
		a.fail("the answer has next, but the call has no next_instance")
	case records > len(a.batch.Rows):
		a.fail("an answer with next may have at most the %d records of its call, got %d", len(a.batch.Rows), records)
	case m.GetNext() != nil:
		a.ofNext = append(a.ofNext, m.GetNext())
	case !m.GetMore():
		a.fail("an answer with next must have it in its last message")
	}
}

// `postponed` requeues the records that the program left unprocessed. The first record of a call cannot be postponed, so each call
// makes progress.
func (a *answerReader) postponed(m *simplev1.Answer) error {
	previous := uint32(0)
	for _, row := range m.GetPostponed() {
		switch {
		case !a.batch.MayPostpone || m.GetMore():
			a.fail("the answer postpones records, which is allowed only in its last message, and only if the call has may_postpone")
		case row <= previous || int(row) >= len(a.batch.Rows):
			a.fail("the indexes of postponed records must be ascending, from 1 to at most %d, got %d after %d", len(a.batch.Rows)-1, row, previous)
		}
		if a.err != nil {
			return nil
		}
		if err := a.to.Postpone(int(row)); err != nil {
			return err
		}
		previous = row
	}
	return nil
}

// `failed` returns the error from applying a part of the answer. If that part broke a rule, `failed` ends the session instead.
func (a *answerReader) failed(rule string, err error) error {
	if a.err != nil {
		return a.breaks(rule, a.err)
	}
	return err
}

// keyCount returns the number of keys in the call.
func (a *answerReader) keyCount() int {
	if !a.batch.Keyed {
		return 0
	}
	return len(a.batch.Keys.Lengths)
}

func (a *answerReader) changes(c *simplev1.Changes) error {
	state, keys, operations := int(c.GetState()), c.GetKeyIndexes(), c.GetOperations()
	if state >= len(a.GetStates()) {
		a.fail("the answer changes state %d, but the function has only %d states", state, len(a.GetStates()))
		return nil
	}
	kind, size := a.GetStates()[state].GetKind(), valueBytes(a.GetStates()[state])
	isList, isMap := kind == simplev1.StateKind_STATE_KIND_LIST, kind == simplev1.StateKind_STATE_KIND_MAP
	a.indexes("key_indexes", keys, a.keyCount())
	a.numbers("operations", len(operations), len(keys))
	values, mapKeys := a.column("values", c.GetValues(), len(keys)), a.column("map_keys", c.GetMapKeys(), len(keys))
	prefixes := c.GetPrefixLengths()
	a.checkPrefixes(c)
	var err error
	for i := 0; i < len(keys) && err == nil && a.err == nil; i++ {
		key, value, mapKey, operation := int(keys[i]), values.next(), mapKeys.next(), simplev1.Operation_OPERATION_SET
		if len(prefixes) > 0 && prefixes[i] > 0 {
			prefix := a.batch.Rows[c.GetPrefixRecords()[i]].Value[:prefixes[i]]
			a.joined = append(append(a.joined[:0], prefix...), value...)
			value = a.joined
		}
		if len(operations) > 0 {
			operation = operations[i]
		}
		if operation == simplev1.Operation_OPERATION_SET && (isList || isMap) {
			a.elements(value, isMap, size)
		} else if value != nil {
			a.size("a value of the state", value, size)
		}
		switch {
		case a.err != nil:
		case operation == simplev1.Operation_OPERATION_SET:
			err = a.to.Set(state, key, value)
		case operation == simplev1.Operation_OPERATION_ADD && isList && value != nil:
			err = a.to.Add(state, key, value)
		case operation == simplev1.Operation_OPERATION_PUT && isMap && mapKey != nil:
			err = a.to.Put(state, key, mapKey, value)
		default:
			a.fail("state %d is a %s and cannot be changed with %s: ADD needs a list and a value, and PUT needs a map and a map key", state, kind, operation)
		}
	}
	return err
}

// checkPrefixes checks that the prefixes of changes lie within the call's values (rule S34).
func (a *answerReader) checkPrefixes(c *simplev1.Changes) {
	lengths, records := c.GetPrefixLengths(), c.GetPrefixRecords()
	a.numbers("prefix_lengths", len(lengths), len(c.GetKeyIndexes()))
	a.indexes("prefix_records", records, len(a.batch.Rows))
	if len(lengths) != len(records) || len(lengths) > 0 && !a.takesPrefixes() {
		a.fail("changes may have prefixes only with Open.prefixes, and need a record for each length")
	}
	for i := 0; i < len(lengths) && a.err == nil; i++ {
		a.prefixBytes += int(lengths[i])
		if has := len(a.batch.Rows[records[i]].Value); int(lengths[i]) > has {
			a.fail("a prefix has %d bytes, but the value of its record has only %d", lengths[i], has)
		}
	}
	if a.prefixBytes > maxPrefixBytes {
		a.fail("the prefixes of an answer may have at most %d bytes", maxPrefixBytes)
	}
}

func (a *answerReader) timers(t *simplev1.Timers) (err error) {
	keys, times, operations := t.GetKeyIndexes(), t.GetTimes(), t.GetOperations()
	switch {
	case len(times) != len(keys) || len(operations) != len(keys):
		a.fail("the answer's timers must have equal numbers of keys, times and operations, got %d, %d and %d", len(keys), len(times), len(operations))
	case len(keys) > 0 && !a.GetTimers():
		a.fail("the answer changes timers, but the function is declared without timers")
	}
	a.indexes("key_indexes", keys, a.keyCount())
	names := a.column("names", t.GetNames(), len(keys))
	for i := 0; i < len(keys) && err == nil && a.err == nil; i++ {
		switch name, op := names.next(), operations[i]; {
		case bytes.IndexByte(name, 0) >= 0:
			a.fail("the name of a timer must not contain a NUL character")
		case op < simplev1.TimerOperation_TIMER_OPERATION_SET_EVENT || op > simplev1.TimerOperation_TIMER_OPERATION_DELETE_PROCESSING:
			a.fail("a timer has the unknown operation %s", op)
		default:
			set := op == simplev1.TimerOperation_TIMER_OPERATION_SET_EVENT || op == simplev1.TimerOperation_TIMER_OPERATION_SET_PROCESSING
			err = a.to.SetTimer(int(keys[i]), op >= simplev1.TimerOperation_TIMER_OPERATION_SET_PROCESSING, times[i], name, set)
		}
	}
	return err
}

func (a *answerReader) output(o *simplev1.Output) (err error) {
	records, causes, u := o.GetRecords(), o.GetCauses(), a.uses[o.GetOutput()]
	n, times := int(records.GetCount()), records.GetTimestamps()
	if len(causes) == 0 && n > len(a.batch.Rows) {
		a.fail("an output without causes has %d records, but the call has only %d", n, len(a.batch.Rows))
	}
	a.numbers("causes", len(causes), n)
	a.numbers("timestamps", len(times), n)
	a.indexes("causes", causes, len(a.batch.Rows))
	least := int32(-1)
	if a.batch.SourceValue != nil {
		least = sourceLength
	}
	values, keys := a.columnFrom(least, "values", records.GetValues(), n), a.column("keys", records.GetKeys(), n)
	if a.err != nil || u == nil || n == 0 {
		return nil
	}
	a.checkKeys(keys, u)
	more := a.more(records, u)
	for i := 0; i < n && err == nil && a.err == nil; i++ {
		cause := i
		if len(causes) > 0 {
			cause = int(causes[i])
		}
		ofSource := values.nextIsSource()
		r, time := row{Key: keys.next(), Value: values.next()}, a.batch.Times[cause]
		if ofSource {
			r.Value = a.batch.SourceValue(cause)
		} else if values.absent() {
			r.Value = a.batch.Rows[cause].Value
		}
		if len(times) > 0 {
			time = times[i]
		}
		if more != nil {
			r.More = more(i)
		}
		if a.folds && r.Value == nil || (a.folds || a.accumulates) && (cause != a.emitted || !a.emitsOneEach(a.batch)) {
			return a.notOneEach()
		}
		a.emitted++
		if a.err == nil {
			err = a.to.Emit(o.GetOutput(), cause, r, time)
		}
	}
	return err
}

// checkKeys checks that the keys of an output suit the keyed inputs that read that output.
func (a *answerReader) checkKeys(keys cells, u *use) {
	for _, typ := range u.keyTypes {
		size := int32(keyBytes[typ])
		switch {
		case keys.absent() || slices.Contains(keys.lengths, -1):
			a.fail("a record has no key, but its output goes to a keyed input")
		case size != 0 && !haveSize(keys, size):
			a.fail("a key of type %s must have %d bytes", typ, size)
		}
	}
}

// haveSize reports whether all keys but the null key of joins have the given size.
func haveSize(keys cells, size int32) bool {
	rest := keys.data
	for _, n := range keys.lengths {
		if n != size && (n < 0 || string(rest[:n]) != chain.NullKey) {
			return false
		}
		rest = rest[n:]
	}
	return true
}

// `more` returns a function that reads the rarely used columns, one record per call. It returns nil if the output has none of those
// columns.
func (a *answerReader) more(records *simplev1.Records, u *use) func(i int) *rounds.More {
	n, partitions, times := int(records.GetCount()), records.GetPartitions(), records.GetTimestamps()
	headers, topics := a.column("headers", records.GetHeaders(), n), a.column("topics", records.GetTopics(), n)
	a.numbers("partitions", len(partitions), n)
	if u.custom && len(partitions) == 0 {
		a.fail("an output has no partitions, but it goes to an input with PARTITIONING_CUSTOM")
	}
	var has rounds.Has
	for field, there := range map[rounds.Has]bool{
		rounds.HasHeaders: !headers.absent(), rounds.HasTopic: !topics.absent(), rounds.HasPartition: len(partitions) > 0, rounds.HasTimestamp: u.kafka && len(times) > 0,
	} {
		if there {
			has |= field
		}
	}
	if has == 0 {
		return nil
	}
	var room []rounds.More
	return func(i int) *rounds.More {
		if len(room) == 0 {
			room = make([]rounds.More, min(moreAtOnce, n-i))
		}
		m := &room[0]
		room = room[1:]
		m.Has, m.Headers, m.Topic = has, headers.next(), topics.next()
		if err := eachHeader(m.Headers, func(_, _ []byte) {}); err != nil {
			a.fail("%w", err)
		}
		if has&rounds.HasPartition != 0 {
			m.Partition = partitions[i]
		}
		if has&rounds.HasTimestamp != 0 {
			m.Timestamp = times[i]
		}
		return m
	}
}
