// Package ledger is a connector that exists only in the tests. It shows that a connector is one package; stateserver/connector/DESIGN.md
// walks through it.
//
// A ledger is a directory of entries, 0.json, 1.json and so on. An entry is created atomically, and never changes.
package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Entry is the content of one file of a ledger.
type Entry struct {
	Rows []json.RawMessage `json:"rows"`
	// Last ends the ledger for its readers.
	Last bool `json:"last,omitempty"`
	// Sink is the id of the sink that has committed the entry. Marker is that sink's marker, and Unit is the checkpoint that it names.
	Sink   string `json:"sink,omitempty"`
	Marker string `json:"marker,omitempty"`
	Unit   int64  `json:"unit,omitempty"`
}

// FileName returns the name of the entry with the given number.
func FileName(number int64) string { return fmt.Sprintf("%d.json", number) }

// readEntry returns the entry with the given number, or nil if the ledger does not have it yet.
func readEntry(ctx context.Context, store storage.DataStore, number int64) (*Entry, error) {
	file, err := store.Stat(ctx, FileName(number))
	if errors.Is(err, storage.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	content, err := store.Open(ctx, file, 0)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	var entry Entry
	if err := json.NewDecoder(content).Decode(&entry); err != nil {
		return nil, fmt.Errorf("read entry %d of the ledger: %w", number, err)
	}
	return &entry, nil
}

// check validates the directory and the properties of a source or sink, and returns the place that needs a grant.
func check(spec connector.Spec, env *connector.Env, into any, write bool) ([]connector.Place, error) {
	if len(spec.Topics) != 1 {
		return nil, fmt.Errorf("a ledger must have exactly one directory, got %d", len(spec.Topics))
	}
	if err := settings.Fill(spec.Properties, into); err != nil {
		return nil, err
	}
	dir, err := env.CheckDirectory(spec.Topics[0])
	if err != nil {
		return nil, err
	}
	return []connector.Place{{URL: dir.String() + "/", Write: write}}, nil
}
