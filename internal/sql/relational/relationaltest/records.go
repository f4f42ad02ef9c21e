package relationaltest

import (
	"github.com/holdfast-io/holdfast/internal/sql/relational"
)

// Headers implements relational.Host. The records of a Job have none.
func (*subtask) Headers() []relational.Header { return nil }

// NoticeInput implements relational.Host.
func (s *subtask) NoticeInput(_ int, _, text string) {
	s.job.InputNotices = append(s.job.InputNotices, text)
}

// TopicSink implements relational.Host. It keeps only keys and values.
func (s *subtask) TopicSink(operator int) (func(*relational.Message) error, error) {
	return func(m *relational.Message) error { return s.job.write(operator, m.Key, m.Value) }, nil
}
