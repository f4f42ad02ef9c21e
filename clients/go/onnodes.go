package holdfast

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sourceForNodes is a source that nodes may read for the program (docs/simple-mode.md, S18).
type sourceForNodes interface {
	// ForNodes is nil where the program reads it itself.
	ForNodes() *simplev1.KafkaSource
}

// fromNodes adds the operator that takes the records of a source on the nodes, and deserializes them. What the program says of the
// stream's operator is said of the source, and this one follows.
func fromNodes[T any](env *StreamExecutionEnvironment, src *node, deserialize Deserializer[T]) *DataStream[T] {
	n := env.add(&node{uid: src.uid + "-records", name: "Records: " + src.uid, startsChain: true, ends: true, single: true})
	s := streamOf[T](env, n)
	s.op = src
	n.inputs = []edge{{
		from: src, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD,
		show: func(list []byte) any { _, value, _ := unpackRecord(list); return value },
		receive: func(b *builder) (func([]byte) error, error) {
			here := b.place(n.uid)
			out, err := s.parts[0].out.connect(b, false)
			return func(list []byte) error {
				here.enter()
				r, err := recordFromNodes(b.task.run, b.task.record, list)
				if err != nil {
					return err
				}
				v, err := deserialize(r)
				if err != nil {
					return fmt.Errorf("deserialize: %w", err)
				}
				return out(v)
			}, err
		},
	}}
	return s
}

// recordFromNodes is the i-th record of a run as Kafka has it.
func recordFromNodes(run *slot.Run, i int, list []byte) (Record, error) {
	headers, value, err := unpackRecord(list)
	at := run.Origin(i)
	if len(headers) == 0 {
		return Record{
			Topic: at.Split.GetTopic(), Partition: at.Split.GetPartition(), Offset: at.Offset, TimestampMillis: run.TimestampMillis(i), Key: run.Key(i), Value: value,
		}, err
	}
	b := new(source.Batch) // of its own: the bytes of a record are used after the next one has come
	b.Append(source.Entry{Offset: at.Offset, TimestampMillis: run.TimestampMillis(i), Key: run.Key(i), Value: value, Headers: headers})
	return b.Record(0, &source.Split{Topic: at.Split.GetTopic(), Partition: at.Split.GetPartition()}), err
}

var errRecordList = errors.New("the node sent a record that is no list of headers and a value")

// unpackRecord reads the names and values of the headers, and then the value.
func unpackRecord(list []byte) (headers []source.Header, value []byte, _ error) {
	for {
		first, rest, ok := nextElement(list)
		if ok && len(rest) == 0 {
			return headers, first, nil
		}
		var second []byte
		if second, list, ok = nextElement(rest); !ok {
			return nil, nil, errRecordList
		}
		headers = append(headers, source.Header{Key: string(first), Value: second})
	}
}

// nextElement takes one off a list; nil is null.
func nextElement(list []byte) (element, rest []byte, ok bool) {
	if len(list) < 4 {
		return nil, nil, false
	}
	switch n, rest := binary.LittleEndian.Uint32(list), list[4:]; {
	case n == math.MaxUint32:
		return nil, rest, true
	case uint64(n) <= uint64(len(rest)):
		return rest[:n:n], rest[n:], true
	}
	return nil, nil, false
}

// checkOnNodes refuses what needs a source in the program's own process.
func (e *StreamExecutionEnvironment) checkOnNodes() (errs []error) {
	refuse := func(src *node, why string) {
		errs = append(errs, fmt.Errorf("the source %q runs on the nodes, and %s; or leave OnNodes out", src.uid, why))
	}
	letters := e.recordErrorAction().writesLetters() || slices.ContainsFunc(slices.Collect(maps.Values(e.policies)), RecordErrorAction.writesLetters)
	for _, n := range e.nodes {
		if slices.ContainsFunc(n.inputs, func(in edge) bool { return in.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED }) {
			for _, src := range sourcesOf(n, map[*node]bool{}) {
				if src.onNodes != nil {
					refuse(src, fmt.Sprintf("operator %q cannot be in its chain, as KeyByCoPartitioned needs: use KeyBy", n.uid))
				}
			}
		}
		switch {
		case n.onNodes == nil:
		case n.watermarks.GetOwnTimestamps():
			refuse(n, "they cannot call a timestamp assigner: use the timestamps of the records")
		case n.table:
			refuse(n, "so it cannot be the table of a join: use another join")
		case letters && slices.ContainsFunc(slices.Collect(maps.Values(n.onNodes.GetProperties())), func(v string) bool { return strings.HasPrefix(v, "${") }):
			refuse(n, "refers to a secret of theirs, without which the program cannot read a dead letter: skip records that fail")
		}
	}
	return errs
}

// planOfSources is for the stream that runs the sources on the nodes; nil if there are none.
func (e *StreamExecutionEnvironment) planOfSources(submitted *holdfastv1.SubmitResponse) *simplev1.Plan {
	plan := &simplev1.Plan{
		JobName: submitted.GetSpec().GetName(), Client: "holdfast-go " + Version, Submitted: &simplev1.SubmittedJob{JobId: submitted.GetJobId()},
		Environment: map[string]string{"HOLDFAST_PROCESS_ID": e.processID},
	}
	for _, n := range e.nodes {
		if n.onNodes == nil {
			continue
		}
		plan.Steps = append(plan.Steps, &simplev1.Step{Uid: n.uid, Kind: &simplev1.Step_KafkaSource{KafkaSource: n.onNodes}})
		subtasks := uint32(e.parallelismOf(n))
		for _, o := range submitted.GetSpec().GetOperators() {
			if o.GetUid() == n.uid {
				subtasks = o.GetParallelism() // the job may have been rescaled
			}
		}
		plan.Submitted.Slots += subtasks
	}
	if len(plan.Steps) == 0 {
		return nil
	}
	return plan
}

// runWithSources runs the slots of the program, while a node runs its sources on the nodes, if it has any.
func (e *StreamExecutionEnvironment) runWithSources(ctx context.Context, spec *holdfastv1.JobSpec, r *jobReport, submitted *holdfastv1.SubmitResponse) error {
	plan, streams := e.planOfSources(submitted), int(submitted.GetStreams())
	if plan == nil {
		return e.runSlots(ctx, spec, e.nodes, r, streams)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	refused := make(chan error, 1)
	go func() {
		err := slot.RunSources(ctx, slot.Config{Dial: e.dial, Addresses: r.addresses, ProcessID: e.processID, Logger: e.log}, plan)
		if refused <- err; err != nil {
			cancel()
		}
	}()
	err := e.runSlots(ctx, spec, e.nodes, r, max(streams-int(plan.GetSubmitted().GetSlots()), 1))
	cancel()
	if f, ok := errors.AsType[*slot.FatalError](<-refused); ok && errors.Is(err, context.Canceled) {
		return &submitError{"run on the nodes the sources of", spec.GetName(), &StatusError{f.Reason, f.Message, f.Metadata}}
	}
	return err
}
