package runner

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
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

// instance is a function in one attempt. It implements rounds.Instance.
type instance struct {
	*function
	number uint32
	jobID  string
	// The columns of its calls are used again.
	values, keys, headers, topics, rights, revisions rounds.Column
	packer                                           packer
}

// open is rounds.Function.Open.
func (f *function) open(at rounds.Place) (rounds.Instance, error) {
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

// Close implements rounds.Instance.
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
			return &chain.Failure{Row: int(f.GetRecord()), Exception: text(f.GetException()), Message: text(f.GetMessage()), Stack: text(f.GetStack()), NoRetry: f.GetNoRetry()}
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
	a := &answerReader{instance: in, batch: b, to: to}
	if err := in.call(c, a.take); err != nil || !in.folds || a.emitted == len(b.Rows) {
		return err
	}
	return in.breaks("S15", errAccumulators)
}

// records makes columns of what any row of a batch has.
func (in *instance) records(b *rounds.Batch) *simplev1.Records {
	in.values.Reset()
	keys, has := false, rounds.Has(0)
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
	out.Revisions = bytes(rounds.HasRevision, &in.revisions, func(m *rounds.More) []byte {
		if m.Has&rounds.HasRevision == 0 {
			return nil
		}
		return m.Right
	})
	each(rounds.HasPosition, func(m *rounds.More) {
		out.Partitions, out.Offsets = append(out.Partitions, m.Partition), append(out.Offsets, m.Offset)
	})
	each(rounds.HasWindow, func(m *rounds.More) {
		out.WindowStarts, out.WindowEnds = append(out.WindowStarts, m.Start), append(out.WindowEnds, m.End)
	})
}
