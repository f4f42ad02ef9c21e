package ledger

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/settings"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// SourceSettings are the properties of the source.
type SourceSettings struct {
	Rows int `key:"rows-per-poll" default:"1000" min:"1" doc:"The highest number of rows that the source reads at once."`
}

// Source reads the rows of a ledger in order, and ends with its last entry.
type Source struct{}

// Settings implements [connector.Source].
func (Source) Settings() []any { return []any{&SourceSettings{}} }

// Traits implements [connector.Source].
func (Source) Traits(connector.Spec) *holdfastv1.SourceTraits {
	return &holdfastv1.SourceTraits{Bounded: true, Untimed: true}
}

// Check implements [connector.Source].
func (Source) Check(spec connector.Spec, env *connector.Env) ([]connector.Place, error) {
	return check(spec, env, &SourceSettings{}, false)
}

// Open implements [connector.Source].
func (Source) Open(_ context.Context, spec connector.Spec, env *connector.Env) (source.Source, error) {
	s := &ledgerSource{spec: spec, env: env}
	if err := settings.Fill(spec.Properties, &s.settings); err != nil {
		return nil, err
	}
	return s, nil
}

// ledgerSource is one ledger, as a source with one split.
type ledgerSource struct {
	spec     connector.Spec
	env      *connector.Env
	settings SourceSettings
}

// Spec implements [source.Source].
func (s *ledgerSource) Spec() (source.Spec, error) {
	return source.Spec{Connector: s.spec.Connector, Topics: s.spec.Topics, Properties: s.spec.Properties}, nil
}

// HoldsTime implements [source.Stateful].
func (*ledgerSource) HoldsTime() bool { return false }

// DiscoverSplits implements [source.Source].
func (*ledgerSource) DiscoverSplits(_ context.Context, o source.DiscoverOptions) ([]source.Split, error) {
	return []source.Split{{Topic: "ledger", Resolved: o.ResolveOffsets, Bounded: true, StopOffset: math.MaxInt64}}, nil
}

// Open implements [source.Source].
func (s *ledgerSource) Open(_ context.Context, o source.OpenOptions) (source.Reader, error) {
	r := &reader{hasSplit: len(o.Splits) > 0, rowsPerPoll: s.settings.Rows}
	if r.hasSplit && len(o.State) > 0 {
		if err := json.Unmarshal(o.State[0], &r.next); err != nil {
			return nil, fmt.Errorf("restore the position in the ledger: %w", err)
		}
	}
	store, err := s.env.OpenDirectory(s.spec.Topics[0])
	if err != nil {
		return nil, err
	}
	r.store = store
	return r, nil
}

// position names the next row to read. Offset counts the rows of all entries before that row.
type position struct {
	Entry  int64 `json:"entry"`
	Row    int   `json:"row"`
	Offset int64 `json:"offset"`
}

// reader reads the only split, or nothing if another subtask has that split.
type reader struct {
	store       storage.DataStore
	hasSplit    bool
	rowsPerPoll int
	next        position
}

// Poll implements [source.Reader].
func (r *reader) Poll(ctx context.Context, b *source.Batch, most int) error {
	if !r.hasSplit {
		return io.EOF
	}
	entry, err := readEntry(ctx, r.store, r.next.Entry)
	if err != nil {
		return err
	}
	if entry == nil {
		awaitEntry(ctx)
		return nil
	}
	rows := entry.Rows[r.next.Row:]
	for _, row := range rows[:min(len(rows), most, r.rowsPerPoll)] {
		b.Append(source.Entry{Offset: r.next.Offset, Value: row})
		r.next.Row++
		r.next.Offset++
	}
	if r.next.Row < len(entry.Rows) {
		return nil
	}
	if entry.Last {
		return io.EOF
	}
	r.next.Entry++
	r.next.Row = 0
	return nil
}

// awaitEntry pauses before the next look for a new entry.
func awaitEntry(ctx context.Context) {
	select {
	case <-time.After(20 * time.Millisecond):
	case <-ctx.Done():
	}
}

// State implements [source.StatefulReader].
func (r *reader) State() [][]byte {
	if !r.hasSplit {
		return nil
	}
	state, _ := json.Marshal(r.next) // a struct of numbers always encodes
	return [][]byte{state}
}

// Positions implements [source.Reader].
func (r *reader) Positions(dst []source.Position) []source.Position {
	if !r.hasSplit {
		return dst
	}
	return append(dst, source.Position{NextOffset: r.next.Offset, LeaderEpoch: -1})
}

// CommitForDisplay implements [source.Reader].
func (*reader) CommitForDisplay([]source.Position) {}

// Close implements [source.Reader].
func (r *reader) Close() error { return r.store.Close() }
