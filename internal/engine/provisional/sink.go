package provisional

import (
	"bytes"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// NeedsFinal reports whether a sink could receive provisional values that it cannot withdraw. Such a sink must be preceded by an
// operator that holds values until they are final (rule U6).
func NeedsFinal[T any](s *chain.Stream[T], to sink.Sink) bool {
	return chain.Appends(to) && s.MayBeProvisional()
}

// FinalUID returns the uid of the operator that holds provisional values for a sink.
func FinalUID(sinkUID string) string { return sinkUID + "-final" }

// SinkTo adds a sink of a Go program. If provisional values have to wait until they are final, the values are stored as serialized
// records. Such records can always be stored, and mean the same to the next version of the program.
func SinkTo[T any](s *chain.Stream[T], uid string, to sink.Sink, serialize func(T, *sink.Record) error) {
	if serialize == nil || !NeedsFinal(s, to) {
		chain.SinkTo(s, uid, to, serialize)
		return
	}
	records := chain.Serialized(s, uid, serialize)
	final := Final(records, FinalUID(uid), Wait{ForSink: true}, func(*chain.Operator) (statecodec.Codec[[]byte], error) {
		return statecodec.Codec[[]byte]{
			Encode: func(dst, record []byte) ([]byte, error) { return append(dst, record...), nil },
			Decode: func(record []byte) ([]byte, error) { return bytes.Clone(record), nil },
		}, nil
	})
	chain.SinkTo(final, uid, to, func(record []byte, r *sink.Record) error {
		_, err := sink.Batch(record).Next(r)
		return err
	})
}
