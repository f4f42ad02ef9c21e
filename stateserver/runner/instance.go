package runner

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// `function` is a step that the program implements.
type function struct {
	*simplev1.Function
	session *session
	step    uint32
	uses    map[uint32]*use
	// `timestamps` is set if the function's calls include timestamps.
	timestamps bool
	// `folds` is set if the function builds the accumulators of a window.
	folds bool
	// `accumulates` is set if the function is called for a window with accumulators (rule S21).
	accumulates bool
}

// `instance` represents a function within one attempt. It implements rounds.Instance.
type instance struct {
	*function
	number uint32
	jobID  string
	// `samples` is nil unless the program sends reports.
	samples *probe.Samples
	// leftOut identifies the list and map states that were left out of the current call. `reader` reads them on demand.
	leftOut []rounds.StateOfKey
	reader  rounds.Effects
	// inAdvance holds the answer to the next call, if the program has sent it with its answer for the previous step.
	inAdvance []*simplev1.Answer
	// `undone` counts the calls whose changes to operator state the program has yet to revert.
	undone uint32
	// The columns are reused from call to call.
	values, keys, headers, topics, rights, revisions rounds.Column
	packer                                           packer
}

// open is rounds.Function.Open.
func (f *function) open(at rounds.Place) (rounds.Instance, error) {
	in := &instance{function: f, number: f.session.instances.Add(1), jobID: at.JobID}
	in.startReports(at)
	err := in.call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_OPEN, Open: &simplev1.Open{
		JobName: at.JobName, SubtaskIndex: uint32(at.Subtask), Parallelism: uint32(at.Parallelism), Attempt: at.Attempt, Chain: at.Chain,
		OperatorStates: at.OperatorStates, Restored: at.Restored, CustomParallelism: at.CustomParallelism, LocalOutputs: f.localOutputs(at.Receivers),
		SourceValues: at.FromSource, Prefixes: f.takesPrefixes(), SortsKeys: f.session.graph.SortsKeys,
	}}, nil)
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	return in, nil
}

// takesPrefixes reports whether the function's changes may have prefixes (rule S34). A window would keep the values that are built
// from them, whereas states copy those values.
func (f *function) takesPrefixes() bool { return !f.folds && !f.accumulates }

// localOutputs returns the outputs whose values the node only passes back to the program, within the same round and attempt (rule
// S20). `receivers` lists the operators in other subtasks that the chain sends records to.
func (f *function) localOutputs(receivers []string) (local []uint32) {
	isSent := func(uid string) bool { return slices.Contains(receivers, uid) }
	for output, u := range f.uses {
		if len(u.takers) > 0 && !u.kept && !slices.ContainsFunc(u.takers, isSent) {
			local = append(local, output)
		}
	}
	slices.Sort(local)
	return local
}

// Undo implements rounds.Instance. The program learns of it with the next call (rule S12).
func (in *instance) Undo() { in.undone++ }

// Close implements rounds.Instance.
func (in *instance) Close() error {
	in.stopReports()
	if err := in.call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_CLOSE}, nil); in.session.ctx.Err() == nil {
		return err
	}
	return nil // instances end with their stream
}

// `call` calls the program, and passes each message of the answer to `take`, unless the answer is a failure.
func (in *instance) call(c *simplev1.Call, take func(*simplev1.Answer) error) error {
	c.Instance, c.Step = in.number, in.step
	c.UndoneCalls = in.undone
	in.undone = 0
	return in.session.call(in.jobID, c, in.read, func(parts []*simplev1.Answer) error {
		return in.takeAll(parts, c.GetRecords().GetCount(), take)
	})
}

// takeAll passes each message of the answer to a call of so many records to `take`, unless the answer is a failure.
func (in *instance) takeAll(parts []*simplev1.Answer, records uint32, take func(*simplev1.Answer) error) error {
	if f := parts[len(parts)-1].GetFailure(); f != nil {
		if records > 0 && f.GetRecord() >= records {
			return in.breaks("S10", errors.New("the failure names a record that the call does not have"))
		}
		return &chain.Failure{
			Row: int(f.GetRecord()), Exception: text(f.GetException()), Message: text(f.GetMessage()), Stack: text(f.GetStack()),
			NoRetry: f.GetNoRetry(), Unreadable: f.GetUnreadable(),
		}
	}
	for i := 0; take != nil && i < len(parts); i++ {
		if err := take(parts[i]); err != nil {
			return err
		}
	}
	return nil
}

// `read` answers a read request that the program sends in the middle of a call.
func (in *instance) read(r *simplev1.Read) {
	of := rounds.StateOfKey{State: int(r.GetState()), Key: int(r.GetKeyIndex())}
	if !slices.Contains(in.leftOut, of) || r.MapKey != nil && in.GetStates()[of.State].GetKind() != simplev1.StateKind_STATE_KIND_MAP {
		_ = in.breaks("S22", errors.New("a read may name only a list or map that was left out of the call. "+
			"Only a read of a map may ask for an entry"))
		return
	}
	found := &simplev1.Found{Instance: in.number}
	var err error
	if found.Value, found.Whole, err = in.reader.Read(of, r.MapKey); err != nil {
		found.Value, found.Error = nil, text(err.Error())
	}
	in.session.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Found{Found: found}})
}

// `breaks` ends the session because an answer has broken a rule.
func (in *instance) breaks(rule string, err error) error {
	in.session.end(violation(rule, "an answer of step %d: %v", in.step, err))
	return errGone
}

// Snapshot implements rounds.Instance.
func (in *instance) Snapshot(checkpoint uint64) (contents [][]byte, err error) {
	declared := in.GetOperatorStates()
	contents = make([][]byte, len(declared))
	return contents, in.call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_SNAPSHOT, CheckpointId: checkpoint}, func(a *simplev1.Answer) error {
		var check checker
		check.numbers("operator_states", len(a.GetOperatorStates()), len(declared))
		for i := 0; i < len(a.GetOperatorStates()) && check.err == nil; i++ {
			isMap := declared[i].GetKind() == simplev1.StateKind_STATE_KIND_BROADCAST
			contents[i] = a.GetOperatorStates()[i]
			if elements := check.elements(contents[i], isMap, valueBytes(declared[i])); isMap {
				contents[i] = sortedMap(elements)
			}
		}
		if check.err != nil {
			return in.breaks("S12", check.err)
		}
		return nil
	})
}

var callKinds = [...]simplev1.CallKind{
	rounds.Records:          simplev1.CallKind_CALL_KIND_RECORDS,
	rounds.EventTimers:      simplev1.CallKind_CALL_KIND_EVENT_TIMERS,
	rounds.ProcessingTimers: simplev1.CallKind_CALL_KIND_PROCESSING_TIMERS,
}

// Process implements rounds.Instance.
func (in *instance) Process(b *rounds.Batch, to rounds.Effects) error {
	if parts := in.inAdvance; parts != nil {
		in.inAdvance = nil
		return in.takeAll(parts, uint32(len(b.Rows)), (&answerReader{instance: in, batch: b, to: to}).take)
	}
	defer in.dropLarge()
	in.packer.reset()
	c := &simplev1.Call{Kind: callKinds[b.Kind], Argument: uint32(b.Argument), Records: in.records(b), Watermark: b.Watermark, ProcessingTime: b.ProcessingTime, Round: b.Round}
	if b.Keyed {
		c.KeySpans, c.MayPostpone = b.KeySpans, b.MayPostpone
		c.Keys = in.packer.column(&b.Keys)
		in.packer.keyIndexes(c, b.KeyIndexes)
		for i := range b.States {
			c.States = append(c.States, in.packer.column(&b.States[i]))
		}
	}
	for _, of := range b.LeftOut {
		c.LeftOut = append(c.LeftOut, &simplev1.Read{State: uint32(of.State), KeyIndex: uint32(of.Key)})
	}
	in.leftOut, in.reader = b.LeftOut, to
	defer func() { in.leftOut = nil }()
	if to == nil {
		return in.call(c, in.sampling(c, b, nil))
	}
	a := &answerReader{instance: in, batch: b, to: to}
	take := in.sampling(c, b, a.take)
	if next, ok := b.Next.(*instance); ok && c.Peeks == nil {
		c.NextInstance, a.next = next.number, next
	}
	if err := in.call(c, take); err != nil {
		return err
	}
	if in.emitsOneEach(b) && a.emitted != len(b.Rows) {
		return in.notOneEach()
	}
	if a.ofNext != nil && a.emitted > 0 {
		a.next.inAdvance = a.ofNext
	}
	return nil
}

// keptBytes is the largest buffer for values that an instance reuses for its next call. A larger buffer is freed.
const keptBytes = 2 << 20

// dropLarge frees the buffer for values if it has grown beyond keptBytes. It runs right after a call, because the buffer is then no
// longer charged to the node's memory budget.
func (in *instance) dropLarge() {
	if cap(in.values.Data) > keptBytes {
		in.values.Data = nil
	}
}

// emitsOneEach reports whether the answer to a batch must contain exactly one record for each record of the batch, in the same
// order.
func (in *instance) emitsOneEach(b *rounds.Batch) bool { return in.folds || in.accumulates && !b.Keyed }

// notOneEach ends the session for an answer that should have had one record for each record of the call.
func (in *instance) notOneEach() error {
	if in.folds {
		return in.breaks("S15", errors.New("a fold must emit one non-null accumulator for each record, in the order of the records"))
	}
	return in.breaks("S21", errors.New("a window's answer must emit each record once and in order if the call has no keys, and no record "+
		"if the call has keys"))
}

// `records` builds the columns of a batch. It leaves out columns that no row uses.
func (in *instance) records(b *rounds.Batch) *simplev1.Records {
	in.values.Reset()
	keys, has := false, rounds.Has(0)
	for i := range b.Rows {
		r := &b.Rows[i]
		in.values.Add(r.Value)
		keys = keys || r.Key != nil
		if r.More != nil {
			has |= r.More.Has
		}
	}
	out := &simplev1.Records{Count: uint32(len(b.Rows)), Values: in.packer.column(&in.values)}
	if in.timestamps {
		out.Timestamps = b.Times
	}
	if keys && !b.Keyed {
		in.keys.Reset()
		for i := range b.Rows {
			in.keys.Add(b.Rows[i].Key)
		}
		out.Keys = in.packer.column(&in.keys)
	}
	if has != 0 {
		in.addMore(out, b.Rows, has)
	}
	return out
}

// addMore adds the columns that few rows use.
func (in *instance) addMore(out *simplev1.Records, rows []row, has rounds.Has) {
	each := func(wanted rounds.Has, take func(*rounds.More)) {
		for i := 0; has&wanted != 0 && i < len(rows); i++ {
			if m := rows[i].More; m != nil {
				take(m)
			} else {
				take(&rounds.More{})
			}
		}
	}
	bytes := func(wanted rounds.Has, c *rounds.Column, of func(*rounds.More) []byte) *simplev1.Column {
		if has&wanted == 0 {
			return nil
		}
		c.Reset()
		each(wanted, func(m *rounds.More) { c.Add(of(m)) })
		return in.packer.column(c)
	}
	out.Headers = bytes(rounds.HasHeaders, &in.headers, func(m *rounds.More) []byte { return m.Headers })
	out.Topics = bytes(rounds.HasPosition, &in.topics, func(m *rounds.More) []byte { return m.Topic })
	out.Rights = bytes(rounds.HasRight, &in.rights, func(m *rounds.More) []byte { return m.Right })
	if slices.ContainsFunc(rows, func(r row) bool { return r.More != nil && r.More.Accumulator != nil }) {
		out.Rights = bytes(rounds.HasWindow, &in.rights, func(m *rounds.More) []byte { return m.Accumulator })
	}
	out.Revisions = bytes(rounds.HasRevision, &in.revisions, func(m *rounds.More) []byte {
		if m.Has&rounds.HasRevision == 0 {
			return nil
		}
		return m.Right
	})
	each(rounds.HasPosition, func(m *rounds.More) {
		out.Partitions = append(out.Partitions, m.Partition)
		out.Offsets = append(out.Offsets, m.Offset)
	})
	each(rounds.HasWindow, func(m *rounds.More) {
		out.WindowStarts = append(out.WindowStarts, m.Start)
		out.WindowEnds = append(out.WindowEnds, m.End)
	})
}
