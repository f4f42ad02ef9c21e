package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/settings"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// SinkSettings are the properties of the sink.
type SinkSettings struct {
	Units int `key:"checkpoints-per-entry" default:"8" min:"1" doc:"The highest number of checkpoints whose output one entry has."`
}

// Sink appends an entry to a ledger for each commit.
type Sink struct{}

// Settings implements [connector.Sink].
func (Sink) Settings() []any { return []any{&SinkSettings{}} }

// Traits implements [connector.Sink].
func (Sink) Traits(connector.Spec) *holdfastv1.SinkTraits {
	return &holdfastv1.SinkTraits{Gathered: true, TargetNoun: "Ledger"}
}

// Check implements [connector.Sink].
func (Sink) Check(spec connector.Spec, env *connector.Env) ([]connector.Place, error) {
	return check(spec, env, &SinkSettings{}, true)
}

// Open implements [connector.Sink].
func (Sink) Open(_ context.Context, a connector.Assignment, spec connector.Spec, env *connector.Env) (publish.Target, error) {
	t := &target{id: a.SinkID}
	if err := settings.Fill(spec.Properties, &t.settings); err != nil {
		return nil, err
	}
	store, err := env.OpenDirectory(spec.Topics[0])
	if err != nil {
		return nil, err
	}
	t.store = store
	return t, nil
}

// target commits the output of one sink id.
type target struct {
	id       string
	settings SinkSettings
	store    storage.DataStore
	// entries is the number of entries that were read, and marker is the sink's newest marker among them.
	entries int64
	marker  *publish.Marker
}

// Marker implements [publish.Target]. It reads the entries that were added since its last call.
func (t *target) Marker(ctx context.Context, _ publish.Sequence) (publish.Found, error) {
	for {
		entry, err := readEntry(ctx, t.store, t.entries)
		if err != nil {
			return publish.Found{}, err
		}
		if entry == nil {
			return publish.Found{Marker: t.marker, Version: fmt.Sprint(t.entries)}, nil
		}
		if entry.Sink == t.id {
			marker, err := publish.ParseMarker(t.id, entry.Unit, entry.Marker)
			if err != nil {
				return publish.Found{}, fmt.Errorf("the marker in entry %d is invalid: %w", t.entries, err)
			}
			t.marker = &marker
		}
		t.entries++
	}
}

// Due implements [publish.Target].
func (t *target) Due(waiting []publish.Unit, _ bool) (int, time.Duration) {
	const entryBytes = 1 << 20
	return min(publish.Fitting(waiting, entryBytes), t.settings.Units), 0
}

// Commit implements [publish.Target]. Only one publisher can create the next entry, which makes the commit a compare and set (rule K2).
func (t *target) Commit(ctx context.Context, _ publish.Found, next publish.Marker, out *publish.Output) error {
	entry := Entry{Last: out.Last, Sink: t.id, Marker: next.Text(t.id), Unit: int64(next.N)}
	err := out.Rows(ctx, func(r publish.Row) error {
		entry.Rows = append(entry.Rows, r.Value)
		return nil
	})
	if err != nil {
		return err
	}
	content, err := json.Marshal(entry)
	if err != nil {
		return publish.Problemf("a ledger takes only rows: %v", err)
	}
	err = t.store.PutIfAbsent(ctx, FileName(t.entries), content)
	if errors.Is(err, storage.ErrExists) {
		return publish.ErrRetry
	}
	return err
}

// Close implements [publish.Target].
func (t *target) Close() {
	_ = t.store.Close() // every entry is durable already
}
