package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// runSubmitted runs the sources and the built-in operators of a job that the program has submitted itself (rules S18, S27 and S32).
func (b *planner) runSubmitted(ctx context.Context) error {
	boundedFiles := false
	err := b.eachStep(func(i int, s *simplev1.Step, step rounds.Step) error {
		if s.GetFunction().GetAssignsTimestamps() {
			return b.checkAssigner(i, s)
		}
		if s.GetBuiltIn() != nil {
			return b.submittedBuiltIn(step.UID)
		}
		src, err := b.sourceOf(i, s, step.UID)
		if err != nil {
			return err
		}
		if c := s.GetConnectorSource(); c != nil && b.session.cfg.Node().Connectors().SourceTraits(sourceSpec(c)).GetBounded() {
			boundedFiles = true
		}
		_, err = src.Spec()
		form := slot.Forwarding{Keys: hasKeys(s), Listed: s.GetKafkaSource().GetWithHeaders()}
		b.graph.ForwardingSource(step.UID, src, edgeRowsOf(s, form), form, b.assignerOf(i))
		return err
	})
	if err != nil {
		return err
	}
	return b.env.ExecuteSources(ctx, b.plan.GetSubmitted().GetJobId(), int(b.plan.GetSubmitted().GetSlots()), boundedFiles)
}

func (b *planner) checkAssigner(i int, s *simplev1.Step) error {
	if in := s.GetInputs(); len(in) != 1 || int(in[0].GetStep()) >= i || b.plan.GetSteps()[in[0].GetStep()].GetFunction() != nil ||
		!proto.Equal(s.GetFunction(), &simplev1.Function{AssignsTimestamps: true}) {
		return errors.New("if a plan sets the field submitted, each function must set only assigns_timestamps, and its only input must be an earlier source")
	}
	return nil
}

// assignerOf returns the function that assigns the timestamps of a source, or nil.
func (b *planner) assignerOf(source int) *rounds.Function {
	i := slices.IndexFunc(b.plan.GetSteps(), func(s *simplev1.Step) bool {
		return s.GetFunction() != nil && len(s.GetInputs()) == 1 && int(s.GetInputs()[0].GetStep()) == source
	})
	if i < 0 {
		return nil
	}
	f := &function{session: b.session, step: uint32(i), Function: b.plan.GetSteps()[i].GetFunction(), uses: map[uint32]*use{0: {}}, timestamps: true}
	return &rounds.Function{Open: f.open}
}

// edgeRowsOf returns a reader whose rows are sent on an edge as raw bytes, without conversion.
func edgeRowsOf(s *simplev1.Step, form slot.Forwarding) rounds.Reader {
	decoded := s.GetConnectorSource() != nil || s.GetKafkaSource().GetProperties()[chain.FormatProperty] != ""
	return func() func(*slot.Run, int) row {
		var list []byte
		return func(run *slot.Run, i int) (r row) {
			r.Value = run.Value(i)
			if form.Keys {
				r.Key = run.Key(i)
			}
			if why := run.Unreadable(i); why != nil || decoded && len(r.Value) > maxEdgeRow {
				r.Value = markUnreadable(r.Value, why)
			}
			if form.Listed {
				list = appendNullable(appendHeaders(list[:0], run.Headers(i)), r.Value)
				r.Value = list
			}
			return r
		}
	}
}

// maxEdgeRow is the size limit of a row that is sent to a program of the full protocol. A larger row is marked as unreadable. The
// limit leaves room in a message for a key and headers.
const maxEdgeRow = 3 << 20

// markUnreadable returns a placeholder value for input that cannot be decoded, with `why` as the reason. A nil `why` means that the
// row is too large.
func markUnreadable(input []byte, why error) []byte {
	if why == nil {
		why = fmt.Errorf("the row has %d bytes, but at most %d can be sent to this program", len(input), maxEdgeRow)
	}
	marked := statevalue.AppendElement([]byte{chain.UnreadableMark}, []byte(text(why.Error())))
	return statevalue.AppendElement(marked, input[:min(len(input), maxEdgeRow)])
}
