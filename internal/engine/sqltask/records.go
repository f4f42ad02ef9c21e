package sqltask

import (
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
)

// Headers implements relational.Host.
func (t *task) Headers() []relational.Header {
	return lists.Map(t.run.Headers(t.current), func(h source.Header) relational.Header { return relational.Header(h) })
}

// NoticeInput implements relational.Host.
func (t *task) NoticeInput(operator int, kind, text string) { t.rt.Notice(t.uid(operator), kind, text) }

// TopicSink implements relational.Host.
func (t *task) TopicSink(operator int) (func(*relational.Message) error, error) {
	out, err := t.rt.SinkOutput(t.uid(operator), nil)
	return func(m *relational.Message) error {
		r := sink.Record{Key: m.Key, Value: m.Value}
		r.Headers = lists.Map(m.Headers, func(h relational.Header) sink.Header { return sink.Header(h) })
		if m.TimestampMillis != 0 {
			r.Timestamp = time.UnixMilli(m.TimestampMillis)
		}
		return out.Put(&r)
	}, err
}
