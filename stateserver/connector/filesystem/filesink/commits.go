package filesink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// maxRecordBytes is the maximum size of a commit record that can be read.
const maxRecordBytes = 64 << 20

// `record` is a commit record. A commit takes effect when the record's file is created.
type record struct {
	Checkpoint int64                `json:"checkpoint"`
	Marker     json.RawMessage      `json:"marker"`
	Files      []storage.StagedFile `json:"files,omitempty"`
	// Watermark is the data time up to which the output is complete.
	Watermark *int64 `json:"watermark,omitempty"`
}

// `commits` is the sequence of commit records for one sink id. They are numbered from 1 without gaps.
type commits struct {
	store storage.DataStore
	dir   string
}

func (c commits) name(number uint64) string { return fmt.Sprintf("%s/%010d", c.dir, number) }

func (c commits) exists(ctx context.Context, number uint64) (bool, error) {
	if number == 0 {
		return true, nil
	}
	_, err := c.store.Stat(ctx, c.name(number))
	if errors.Is(err, storage.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// `newest` returns the number of the newest record, or 0 if there is none. It probes in growing steps from `number`, which
// identifies a record that was once the newest. It does not list the directory, because a listing would grow with the age of the
// job.
func (c commits) newest(ctx context.Context, number uint64) (uint64, error) {
	ok, err := c.exists(ctx, number)
	if !ok {
		number = 0
	}
	for step := uint64(1); step > 0 && err == nil; {
		if ok, err = c.exists(ctx, number+step); ok {
			number, step = number+step, 2*step
		} else {
			step /= 2
		}
	}
	return number, err
}

// read returns a record, or an error of the kind storage.ErrCorrupt if the file is not a valid record.
func (c commits) read(ctx context.Context, number uint64) (r record, err error) {
	f, err := c.store.Stat(ctx, c.name(number))
	if err != nil {
		return r, err
	}
	in, err := c.store.Open(ctx, f, 0)
	if err != nil {
		return r, err
	}
	defer in.Close()
	raw, err := io.ReadAll(io.LimitReader(in, maxRecordBytes))
	if err == nil && (json.Unmarshal(raw, &r) != nil || slices.ContainsFunc(r.Files, func(f storage.StagedFile) bool { return !filepath.IsLocal(f.Name) })) {
		err = fmt.Errorf("%w: %s is not a commit record", storage.ErrCorrupt, f.Name)
	}
	return r, err
}

// create writes a record, and reports whether that record became the newest. The previous record must exist; otherwise a restored
// backup could leave a gap.
func (c commits) create(ctx context.Context, number uint64, r record) (bool, error) {
	if ok, err := c.exists(ctx, number-1); !ok {
		return false, err
	}
	raw, err := json.Marshal(r)
	if err == nil {
		err = c.store.PutIfAbsent(ctx, c.name(number), raw)
	}
	if errors.Is(err, storage.ErrExists) {
		return false, nil
	}
	return err == nil, err
}

// checkConditional refuses a store that does not honour create-if-absent writes.
func checkConditional(ctx context.Context, store storage.DataStore) error {
	for range 2 {
		if err := store.PutIfAbsent(ctx, storage.PrivateDir+"/probe", nil); errors.Is(err, storage.ErrExists) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return publish.Problemf("the store ignores conditional writes (If-None-Match), which exactly-once files need; upgrade it, or use another one")
}
