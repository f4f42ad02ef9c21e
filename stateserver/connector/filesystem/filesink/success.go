package filesink

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// openPartitions tracks the time partitions that have no _SUCCESS file yet. Each partition is recorded in a file of its own. The
// file's name begins with the partition's end time, and the file's content is the partition's directory.
type openPartitions struct {
	store storage.DataStore
	dir   string
}

func (o openPartitions) add(ctx context.Context, p *partition) error {
	return o.put(ctx, fmt.Sprintf("%s/%d_%.16x", o.dir, p.end, sha256.Sum256([]byte(p.dir))), p.dir)
}

func (o openPartitions) put(ctx context.Context, name, content string) error {
	if err := o.store.PutIfAbsent(ctx, name, []byte(content)); !errors.Is(err, storage.ErrExists) {
		return err
	}
	return nil
}

// `complete` writes _SUCCESS into the partitions whose last millisecond the watermark has reached.
func (o openPartitions) complete(ctx context.Context, watermark int64) error {
	for f, err := range o.store.List(ctx, o.dir, 1) {
		if err != nil {
			return err
		}
		digits, _, _ := strings.Cut(path.Base(f.Name), "_")
		if end, err := strconv.ParseInt(digits, 10, 64); err != nil || end-1 > watermark {
			continue
		}
		if err := o.completeOne(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

func (o openPartitions) completeOne(ctx context.Context, f storage.DataFile) error {
	in, err := o.store.Open(ctx, f, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	dir, err := io.ReadAll(io.LimitReader(in, maxDirBytes))
	if name := string(dir) + "_SUCCESS"; err == nil && filepath.IsLocal(name) {
		err = o.put(ctx, name, "")
	}
	if err != nil {
		return err
	}
	return o.store.Delete(ctx, f.Name)
}
