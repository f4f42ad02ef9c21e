package chain

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// ProgramConnector is the connector of a sink whose committed output goes back to the program.
const ProgramConnector = "program"

// keyProperty names the key columns of a sink that upserts, regardless of the sink's connector.
const keyProperty = "key"

// ConnectorSink is a sink that a node-side connector writes with exactly-once delivery.
type ConnectorSink struct {
	Connector, Target string
	Properties        map[string]string
}

// Spec implements sink.Sink.
func (s ConnectorSink) Spec() (sink.Spec, error) {
	return sink.Spec{Connector: s.Connector, Topics: []string{s.Target}, Guarantee: sink.ExactlyOnce, Properties: s.Properties}, nil
}

// Open implements sink.Sink. It is never called.
func (s ConnectorSink) Open(context.Context, sink.OpenOptions) (sink.Writer, error) {
	return nil, fmt.Errorf("%w: an exactly-once sink has no writer in the program, because the nodes write its records", sink.ErrPermanent)
}

// isConnectorSink reports whether s is written by a node-side connector other than Kafka. s may be nil.
func isConnectorSink(s sink.Sink) bool {
	if IsNilValue(s) {
		return false
	}
	spec, err := s.Spec()
	return err == nil && spec.Guarantee == sink.ExactlyOnce && !traits.WritesTopics(traits.OfNamedSink(spec.Connector))
}

// hasKey reports whether s is a node-side connector that replaces rows by key. s may be nil.
func hasKey(s sink.Sink) bool {
	if !isConnectorSink(s) {
		return false
	}
	spec, _ := s.Spec() // isConnectorSink has already checked the error
	return spec.Properties[keyProperty] != ""
}

// KeyOf returns the columns by which a sink replaces rows, or nil. s may be nil.
func KeyOf(s sink.Sink) []string {
	if !hasKey(s) {
		return nil
	}
	spec, _ := s.Spec() // hasKey has already checked the error
	return strings.Split(spec.Properties[keyProperty], ",")
}

// Appends reports whether a sink stores rows that it can never take back: files, or a table without a key.
func Appends(s sink.Sink) bool {
	if !isConnectorSink(s) {
		return false
	}
	spec, _ := s.Spec() // isConnectorSink has already checked the error
	return !traits.OfNamedSink(spec.Connector).GetInProgram() && !hasKey(s)
}

// hasSourceState reports whether the operator is a source with an operator state.
func (n *Node) hasSourceState() bool {
	if n.Source == nil {
		return false
	}
	_, here := n.Source.Connector.(source.Stateful)
	_, onNodes := n.Source.Connector.(connectorForNodes)
	return here || onNodes
}

// impliesCheckpoints reports whether a source, a sink or a query turns checkpoints on, even if the program leaves them off.
func (g *Graph) impliesCheckpoints() bool {
	needs := func(n *Node) bool {
		return n.hasSourceState() || isConnectorSink(n.SinkConnector()) || n.Declares != nil
	}
	actions := append(slices.Collect(maps.Values(g.Policies)), g.RecordErrorAction())
	return slices.ContainsFunc(g.Nodes, needs) || slices.ContainsFunc(actions, func(a ErrorAction) bool { return isConnectorSink(a.sink) })
}

// rowLetters is a sink that writes dead letters as rows.
type rowLetters struct{ RecordOutput }

// Put implements RecordOutput.
func (l rowLetters) Put(letter *sink.Record) error {
	row := map[string]any{}
	for _, h := range letter.Headers {
		switch name, ours := strings.CutPrefix(h.Key, headerPrefix); {
		case !ours || len(h.Value) == 0:
		case name == "partition" || name == "offset":
			row[name] = json.Number(h.Value)
		default:
			row[name] = string(h.Value)
		}
	}
	for name, b := range map[string][]byte{"key": letter.Key, "value": letter.Value} {
		if len(b) > maxLetterCell {
			b, row["truncated"] = b[:maxLetterCell], true
		}
		if !utf8.Valid(b) {
			row[name+"_base64"] = b
		} else if b != nil {
			row[name] = string(b)
		}
	}
	value, err := json.Marshal(row)
	if err != nil {
		return err
	}
	return l.RecordOutput.Put(&sink.Record{Value: value, Timestamp: letter.Timestamp})
}

// maxLetterCell is the size in bytes at which the key and the value in a dead-letter row are truncated. The row then fits into a
// message even if each byte has to be escaped.
const maxLetterCell = 256 << 10

// legibleValue returns the value of a failed record from another subtask in a form that people and other programs can read.
func legibleValue(failed *slot.RecordError) []byte {
	if row, ok := failed.Decoded.(interface{ ValueBytes() []byte }); ok {
		return row.ValueBytes()
	}
	return Legible(failed.Decoded)
}

// Legible returns text and bytes as they are, and other values as JSON where possible.
func Legible(v any) []byte {
	switch v := v.(type) {
	case []byte:
		return v
	case string:
		return []byte(v)
	}
	if b, err := json.Marshal(v); err == nil {
		return b
	}
	return fmt.Appendf(nil, "%+v", v)
}
