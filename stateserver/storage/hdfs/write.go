package hdfs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/colinmarc/hdfs/v2"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// These constants control the wait for data nodes to report their blocks to the name node.
const (
	replicatingFirst = 10 * time.Millisecond
	replicatingMost  = time.Second
	replicatingLimit = time.Minute
)

// `writer` writes a temporary file next to the destination, under a name that listings hide.
type writer struct {
	ctx        context.Context
	t          *tree
	name       string
	temp, dest string
	file       *hdfs.FileWriter
	done       bool
}

// Create starts writing a file.
func (t *tree) Create(ctx context.Context, name string) (storage.Writer, error) {
	if err := t.checkFile("write", name); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, t.wrap("write", name, err)
	}
	dest := t.at(name)
	temp := storage.UnfinishedPath(dest)
	if err := t.client.MkdirAll(path.Dir(dest), dirMode); err != nil {
		return nil, t.wrap("write", name, err)
	}
	file, err := t.client.CreateFile(temp, t.replication, t.blockSize, fileMode)
	if err != nil {
		return nil, t.wrap("write", name, err)
	}
	return &writer{ctx: ctx, t: t, name: name, temp: temp, dest: dest, file: file}, nil
}

func (w *writer) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil // the client would allocate an empty block
	}
	if err := w.ctx.Err(); err != nil {
		return 0, w.t.wrap("write", w.name, err)
	}
	n, err := w.file.Write(p)
	return n, w.t.wrap("write", w.name, w.t.nodes.blame(w.ctx, w.temp, err))
}

// Commit closes the temporary file and renames it.
func (w *writer) Commit() error {
	if w.done {
		return w.t.wrap("commit", w.name, os.ErrClosed)
	}
	w.done = true
	defer w.t.nodes.assign(w.temp, nil)
	err := w.ctx.Err()
	if err == nil {
		err = errors.Join(w.t.nodes.blame(w.ctx, w.temp, w.close()), w.ctx.Err()) // if the context ended during the close, another writer may have written the file
	}
	if err == nil {
		err = w.t.client.Rename(w.temp, w.dest)
	}
	if err != nil {
		_ = w.t.client.Remove(w.temp) // best effort: DeleteUnfinished removes any leftover
	}
	return w.t.wrap("commit", w.name, err)
}

// close closes the file, and retries until the data nodes have reported all blocks to the name node. Until then the file is fully
// written but still open.
func (w *writer) close() error {
	limit := time.Now().Add(replicatingLimit)
	pause := backoff.New(replicatingFirst, replicatingMost)
	for {
		err := w.file.Close()
		if !hdfs.IsErrReplicating(err) || time.Now().After(limit) {
			return err
		}
		if err := pause.Wait(w.ctx); err != nil {
			return err
		}
	}
}

// Abort removes what was written, which also releases the lease.
func (w *writer) Abort() error {
	if w.done {
		return nil
	}
	w.done = true
	w.t.nodes.assign(w.temp, nil)
	_ = w.file.Close() // frees the connections; the file is deleted either way
	err := w.t.client.Remove(w.temp)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil // the file's directory was deleted
	}
	return w.t.wrap("abort", w.name, err)
}
