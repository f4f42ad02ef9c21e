package sqltask

import (
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
)

// Headers implements relational.Host.
func (t *task) Headers() (all []relational.Header) {
	for _, h := range t.run.Headers(t.current) {
		all = append(all, relational.Header(h))
	}
	return all
}

// NoticeInput implements relational.Host.
func (t *task) NoticeInput(operator int, kind, text string) { t.rt.Notice(t.uid(operator), kind, text) }

// TopicSink implements relational.Host.
func (t *task) TopicSink(operator int) (func(*relational.Message) error, error) {
	out, err := t.rt.SinkOutput(t.uid(operator), nil)
	return func(m *relational.Message) error {
		r := sink.Record{Key: m.Key, Value: m.Value}
		for _, h := range m.Headers {
			r.Headers = append(r.Headers, sink.Header(h))
		}
		if m.TimestampMillis != 0 {
			r.Timestamp = time.UnixMilli(m.TimestampMillis)
		}
		return out.Put(&r)
	}, err
}
