package runner

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// function is a step that the program does.
type function struct {
	*simplev1.Function
	session *session
	step    uint32
	uses    map[uint32]*use
	// timestamps: its calls have them.
	timestamps bool
	// folds: it makes the accumulators of a window.
	folds bool
}

// instance is a function in one attempt. It implements hosted.Instance.
type instance struct {
	*function
	number uint32
	jobID  string
	// The columns of its calls are used again.
	values, keys, headers, topics, rights, revisions hosted.Column
	packer                                           packer
}

// open is hosted.Function.Open.
func (f *function) open(at hosted.Place) (hosted.Instance, error) {
	in := &instance{function: f, number: f.session.instances.Add(1), jobID: at.JobID}
	err := in.call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_OPEN, Open: &simplev1.Open{
		JobName: at.JobName, SubtaskIndex: uint32(at.Subtask), Parallelism: uint32(at.Parallelism), Attempt: at.Attempt,
		OperatorStates: at.OperatorStates, Restored: at.Restored, CustomParallelism: at.CustomParallelism,
	}}, nil)
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	return in, nil
}

// Close implements hosted.Instance.
func (in *instance) Close() error {
	if err := in.call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_CLOSE}, nil); in.session.ctx.Err() == nil {
		return err
	}
	return nil // instances end with their stream
}

// call makes a call, and gives each message of its answer to take, unless it has failed.
func (in *instance) call(c *simplev1.Call, take func(*simplev1.Answer) error) error {
	c.Instance, c.Step = in.number, in.step
	return in.session.call(in.jobID, c, func(parts []*simplev1.Answer) error {
		if f := parts[len(parts)-1].GetFailure(); f != nil {
			if n := c.GetRecords().GetCount(); n > 0 && f.GetRecord() >= n {
				return in.breaks("S10", errors.New("its failure names a record that the call does not have"))
			}
			return &hosted.Failure{Row: int(f.GetRecord()), Exception: text(f.GetException()), Message: text(f.GetMessage()), Stack: text(f.GetStack()), NoRetry: f.GetNoRetry()}
		}
		for i := 0; take != nil && i < len(parts); i++ {
			if err := take(parts[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// breaks ends the session for an answer that breaks a rule.
func (in *instance) breaks(rule string, err error) error {
	in.session.end(violation(rule, "an answer of step %d: %v", in.step, err))
	return errGone
}

// Snapshot implements hosted.Instance.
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
	hosted.Records:          simplev1.CallKind_CALL_KIND_RECORDS,
	hosted.EventTimers:      simplev1.CallKind_CALL_KIND_EVENT_TIMERS,
	hosted.ProcessingTimers: simplev1.CallKind_CALL_KIND_PROCESSING_TIMERS,
}

// Process implements hosted.Instance.
func (in *instance) Process(b *hosted.Batch, to hosted.Effects) error {
	in.packer.reset()
	c := &simplev1.Call{Kind: callKinds[b.Kind], Argument: uint32(b.Argument), Records: in.records(b), Watermark: b.Watermark, ProcessingTime: b.ProcessingTime}
	if b.Keyed {
		c.Keys = in.packer.column(&b.Keys)
		in.packer.keyIndexes(c, b.KeyIndexes)
		for i := range b.States {
			c.States = append(c.States, in.packer.column(&b.States[i]))
		}
	}
	if to == nil {
		return in.call(c, nil)
	}
	a := &answering{instance: in, batch: b, to: to}
	if err := in.call(c, a.take); err != nil || !in.folds || a.emitted == len(b.Rows) {
		return err
	}
	return in.breaks("S15", errAccumulators)
}

// records makes columns of what any row of a batch has.
func (in *instance) records(b *hosted.Batch) *simplev1.Records {
	in.values.Reset()
	keys, has := false, hosted.Has(0)
	for i := range b.Rows {
		r := &b.Rows[i]
		in.values.Add(r.Value)
		if keys = keys || r.Key != nil; r.More != nil {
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

// addMore adds the columns that few rows have.
func (in *instance) addMore(out *simplev1.Records, rows []row, has hosted.Has) {
	each := func(wanted hosted.Has, take func(*hosted.More)) {
		for i := 0; has&wanted != 0 && i < len(rows); i++ {
			if m := rows[i].More; m != nil {
				take(m)
			} else {
				take(&hosted.More{})
			}
		}
	}
	bytes := func(wanted hosted.Has, c *hosted.Column, of func(*hosted.More) []byte) *simplev1.Column {
		if has&wanted == 0 {
			return nil
		}
		c.Reset()
		each(wanted, func(m *hosted.More) { c.Add(of(m)) })
		return in.packer.column(c)
	}
	out.Headers = bytes(hosted.HasHeaders, &in.headers, func(m *hosted.More) []byte { return m.Headers })
	out.Topics = bytes(hosted.HasPosition, &in.topics, func(m *hosted.More) []byte { return m.Topic })
	out.Rights = bytes(hosted.HasRight, &in.rights, func(m *hosted.More) []byte { return m.Right })
	out.Revisions = bytes(hosted.HasRevision, &in.revisions, func(m *hosted.More) []byte {
		if m.Has&hosted.HasRevision == 0 {
			return nil
		}
		return m.Right
	})
	each(hosted.HasPosition, func(m *hosted.More) {
		out.Partitions, out.Offsets = append(out.Partitions, m.Partition), append(out.Offsets, m.Offset)
	})
	each(hosted.HasWindow, func(m *hosted.More) {
		out.WindowStarts, out.WindowEnds = append(out.WindowStarts, m.Start), append(out.WindowEnds, m.End)
	})
}
