package chain

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// headerPrefix is the name prefix of the headers that say why a record is a dead letter.
const headerPrefix = "__holdfast.errors."

// deadLetters holds the sinks for records that fail in a chain. The route with an empty source is used for records whose source is
// unknown.
type deadLetters map[letterRoute]RecordOutput

// openDeadLetters opens the dead-letter sinks for this attempt.
func (b *Builder) openDeadLetters(nodes map[letterRoute]*Node) (deadLetters, error) {
	l, opened := deadLetters{}, map[*Node]RecordOutput{}
	for _, route := range slices.SortedFunc(maps.Keys(nodes), func(x, y letterRoute) int {
		return cmp.Or(cmp.Compare(x.owner, y.owner), cmp.Compare(x.source, y.source))
	}) {
		d := nodes[route]
		if opened[d] == nil {
			out, err := b.OpenSink(d.UID, d.Sink.Connector, d.Sink.Spec)
			if err != nil {
				return nil, err
			}
			opened[d] = out
			if isConnectorSink(d.Sink.Connector) {
				opened[d] = rowLetters{out}
			}
		}
		l[route] = opened[d]
		if !l.has(route.owner) {
			l[letterRoute{owner: route.owner}] = opened[d]
		}
	}
	return l, nil
}

// `has` reports whether the chain has a dead-letter sink for the error action of operator `owner`. An empty `owner` means the job's
// action.
func (l deadLetters) has(owner string) bool { return l[letterRoute{owner: owner}] != nil }

// `put` writes a dead letter. If the value failed in a subtask other than the one that read the source record, `put` reads the
// source record again. If that record is gone, `put` writes the failed value instead.
func (l deadLetters) put(rt *slot.Runtime, failed *slot.RecordError, owner, job, fanOut string) error {
	r, original := failed.Record, !failed.Moved()
	if !original {
		found, there, err := rt.Original(failed.Origin)
		if err != nil {
			return err
		}
		if there {
			r, original = found, true
		}
	}
	out := cmp.Or(l[letterRoute{owner, failed.Origin.Split.GetOperatorUid()}], l[letterRoute{owner: owner}])
	letter := newDeadLetter(r, failed, job)
	add := func(name, value string) {
		if value != "" {
			letter.Headers = append(letter.Headers, sink.Header{Key: headerPrefix + name, Value: []byte(value)})
		}
	}
	_, rows := out.(rowLetters)
	switch {
	case !original:
		if rows {
			letter.Value = legibleValue(failed)
		}
		letter.Headers = append(letter.Headers, sink.Header{Key: headerPrefix + "from", Value: []byte(failed.Metadata()["from"])})
	case !rows: // only a replay needs these
		add("reading", rt.Reading())
		add("fan-out", fanOut)
	}
	return out.Put(letter)
}

// PutDeadLetter writes a dead letter for a task that has no chain of this package. With `asRow`, the letter is a row for files or a table.
// `fanOut` names an operator that may have passed a part of the record on, or is empty.
func PutDeadLetter(rt *slot.Runtime, out RecordOutput, asRow bool, failed *slot.RecordError, job, fanOut string) error {
	if asRow {
		out = rowLetters{out}
	}
	return deadLetters{{}: out}.put(rt, failed, "", job, fanOut)
}

// fanOutBefore returns the uid of an operator before n that may emit several values for one record, or "".
func fanOutBefore(n *Node, seen map[*Node]bool) string {
	for _, in := range n.Inputs {
		if in.From.FansOut {
			return in.From.UID
		}
		if !seen[in.From] {
			seen[in.From] = true
			if uid := fanOutBefore(in.From, seen); uid != "" {
				return uid
			}
		}
	}
	return ""
}

// newDeadLetter returns a record as it was read, with headers that say where and why the record failed. If the record was itself
// read from a dead-letter topic, the new headers replace the old ones.
func newDeadLetter(r source.Record, failed *slot.RecordError, job string) *sink.Record {
	out := &sink.Record{Key: r.Key, Value: r.Value}
	if r.TimestampMillis > 0 {
		out.Timestamp = time.UnixMilli(r.TimestampMillis)
	}
	for _, h := range r.Headers() {
		if !strings.HasPrefix(h.Key, headerPrefix) {
			// Kafka's own clients write only UTF-8 names, and a dead letter that the sink refuses would end every attempt.
			out.Headers = append(out.Headers, sink.Header{Key: strings.ToValidUTF8(h.Key, "?"), Value: h.Value})
		}
	}
	said := failed.Metadata()
	for _, h := range []struct{ name, value string }{
		{"topic", said["topic"]}, {"partition", said["partition"]}, {"offset", said["offset"]}, {"job", job}, {"operator", failed.Operator},
		{"exception", exceptionName(failed.Err)}, {"message", failed.Why()}, {"stacktrace", said["stack"]},
		{"unit", cmp.Or(failed.Unit, "record")},
	} {
		out.Headers = append(out.Headers, sink.Header{Key: headerPrefix + h.name, Value: []byte(h.value)})
	}
	return out
}

// exceptionName returns the type of the innermost error, or of the value of a panic.
func exceptionName(err error) string {
	if thrown, ok := errors.AsType[*Failure](err); ok {
		return thrown.Exception
	}
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		err = inner
	}
	if p := (slot.Panic{}); errors.As(err, &p) {
		return fmt.Sprintf("%T", p.Value)
	}
	return fmt.Sprintf("%T", err)
}
