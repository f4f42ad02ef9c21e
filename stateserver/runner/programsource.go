package runner

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/cursorsource"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// programSource returns the source of step i, which calls the program (rule S24).
func (b *planner) programSource(i int, uid string, p *simplev1.ProgramSource) (source.Source, error) {
	var d durations
	f := &function{session: b.session, step: uint32(i)}
	src := &cursorsource.Source{UID: uid, Discovery: d.of("discovery_interval_ms", p.GetDiscoveryIntervalMs()), Splits: f.splits}
	src.OpenPages = func(o source.OpenOptions) (cursorsource.Pages, error) {
		in, err := f.open(rounds.Place{
			JobID: o.JobID, JobName: b.job, Subtask: o.Subtask, Parallelism: o.Parallelism, Attempt: o.Attempt, Restored: len(o.State) > 0, Chain: b.graph.NewChain(),
		})
		if err != nil {
			return nil, err
		}
		return pages{in.(*instance)}, nil
	}
	return src, d.err
}

// `splits` asks the program for the splits of a source.
func (f *function) splits(context.Context) ([]string, error) {
	var names []string
	err := (&instance{function: f}).call(&simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_SPLITS}, func(a *simplev1.Answer) error {
		names = append(names, a.GetSplits()...)
		return nil
	})
	return names, err
}

// `pages` is the instance of a source in one attempt.
type pages struct{ *instance }

// Read implements cursorsource.Pages.
func (p pages) Read(_ context.Context, split string, cursor []byte, limit int, add func([]byte, int64)) (cursorsource.Page, error) {
	var polled *simplev1.Polled
	call := &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_POLL, Poll: &simplev1.Poll{Split: split, Cursor: cursor, Limit: uint32(limit)}}
	err := p.call(call, func(a *simplev1.Answer) error {
		polled = a.GetPolled()
		for _, o := range a.GetOutputs() {
			records, err := newGiven(o.GetRecords())
			if err != nil {
				return p.breaks("S24", err)
			}
			for _, r := range records {
				add(r.Value, r.TimestampMillis)
			}
		}
		return nil
	})
	return cursorsource.Page{Cursor: polled.GetCursor(), End: polled.GetEnd(), Wait: time.Duration(min(polled.GetWaitMs(), maxMillis)) * time.Millisecond}, err
}
