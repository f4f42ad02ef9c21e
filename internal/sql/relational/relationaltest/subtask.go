package relationaltest

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/internal/keygroup"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// subtask implements relational.Host.
type subtask struct {
	job         *Job
	head, index int
	chain       *relational.Chain
	queues      []*queue
	// `last` is the last record of a source.
	last  []byte
	ended bool
	// `outputs` has the queues of each operator and input to which the subtask sends.
	outputs   map[[2]int][]*queue
	eventTime int64
}

// queue has the records of one sender for one input.
type queue struct {
	input     int
	records   []Record
	eventTime int64
}

// Record is a record of an edge or a sink.
type Record struct{ Key, Value []byte }

func (s *subtask) step() error {
	for waiting := slices.Clone(s.queues); len(waiting) > 0; {
		i := s.job.random.IntN(len(waiting))
		q := waiting[i]
		if len(q.records) == 0 {
			waiting = slices.Delete(waiting, i, i+1)
			continue
		}
		if err := s.receive(q, q.records[0]); err != nil {
			return err
		}
		q.records = q.records[1:]
	}
	if err := s.passTime(); err != nil {
		return err
	}
	if !s.ended && s.job.hasEnded(s.head) {
		s.ended = true
		return s.chain.End()
	}
	return s.chain.Step(s.job.checkpoint)
}

func (s *subtask) receive(q *queue, r Record) error {
	if string(r.Key) == timeKey {
		return s.takeTime(q, r.Value)
	}
	return s.chain.Receive(q.input, r.Key, r.Value)
}

func subtaskOf(key []byte, subtasks int) int {
	if key == nil {
		return 0
	}
	return int(keygroup.Of(key, uint32(subtasks)))
}

// Edge implements relational.Host.
func (s *subtask) Edge(operator, input int) relational.Writer {
	if s.job.heads[operator] == s.head {
		return nil
	}
	var queues []*queue
	for _, to := range s.job.subtasks[operator] {
		q := &queue{input: input, eventTime: value.MinusInfinity}
		to.queues = append(to.queues, q)
		queues = append(queues, q)
	}
	s.outputs[[2]int{operator, input}] = queues
	return func(key, record []byte) error {
		q := queues[subtaskOf(key, len(queues))]
		q.records = append(q.records, Record{bytes.Clone(key), bytes.Clone(record)})
		return nil
	}
}

// Sink implements relational.Host.
func (s *subtask) Sink(operator int) (relational.Writer, error) {
	return func(key, record []byte) error { return s.job.write(operator, key, record) }, nil
}

// KeyGroups implements relational.Host.
func (s *subtask) KeyGroups() relational.KeyGroups {
	const total = 6 // each parallelism divides it
	each := total / len(s.job.subtasks[s.head])
	return relational.KeyGroups{First: uint32(s.index * each), End: uint32((s.index + 1) * each), Total: total}
}

// MakeRoom implements relational.Host.
func (s *subtask) MakeRoom() error { return nil }

// BufferBytes implements relational.Host.
func (s *subtask) BufferBytes() int { return s.job.bufferBytes }

// Loading implements relational.Host.
func (s *subtask) Loading() string { return s.job.Loading }

// Metadata implements relational.Host.
func (s *subtask) Metadata() relational.Metadata { return s.job.Metadata }

// NullTime implements relational.Host.
func (s *subtask) NullTime(_ int, message string) { s.job.NullTime = message }

// Skipped implements relational.Host.
func (s *subtask) Skipped(int, error) error { return nil }

// Need implements relational.Host.
func (*subtask) Need(int) error { return nil }
