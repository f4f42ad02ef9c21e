package filesource

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// This file lets a job leave a node whose mount or credentials fail.

// listAccess returns the access that a listing of a path needs.
func listAccess(spec connector.Spec, url string) *connector.Access {
	return &connector.Access{
		Job: spec.Owner.JobName, Connector: spec.Connector, Files: true, What: "read " + url, Properties: map[string]string{"path": url},
	}
}

// readAccess returns the access that reading a file needs.
func readAccess(f *file) *connector.Access {
	a := *f.listed
	a.Properties = map[string]string{"directory": f.dir, "name": f.Name}
	return &a
}

// TestAccess implements [connector.AccessTester]. It reads the first byte of the access's file, or lists its path up to the first file.
// That file is not read, since it may be finished and archived.
func (Connector) TestAccess(ctx context.Context, a connector.Access, env *connector.Env) error {
	if name := a.Properties["name"]; name != "" {
		return readFirstByte(ctx, env, a.Properties["directory"], name)
	}
	p, err := parsePath(a.Properties["path"], env)
	if err != nil {
		return err
	}
	p.pattern = nil // the search for a match may take long
	_, err = p.find(ctx, func(*file) error { return errFound })
	switch {
	case err == nil:
		return connector.ErrAbsent
	case errors.Is(err, errFound):
		return nil
	}
	return err
}

func readFirstByte(ctx context.Context, env *connector.Env, dir, name string) error {
	store, err := env.OpenDirectory(dir)
	if err != nil {
		return err
	}
	defer store.Close()
	f, err := store.Stat(ctx, name)
	if err == nil && f.Size > 0 {
		var body io.ReadCloser
		if body, err = openRange(ctx, store, f, 0, 1); err == nil {
			defer body.Close()
			_, err = io.ReadFull(body, make([]byte, 1))
		}
	}
	switch {
	case errors.Is(err, storage.ErrNotFound):
		return connector.ErrAbsent
	case errors.Is(err, storage.ErrChanged):
		return nil
	}
	return err
}

// isMounted reports whether a path is in the node's file system, where a lost mount looks like an empty directory.
func (p path) isMounted() bool { return strings.HasPrefix(p.place(), "file:") }

// checkEmpty asks whether other nodes see files in a path that has become empty. It waits for the answer if the reader would otherwise
// end, report a gap, or advance its time past files that it has yet to read.
func (r *reader) checkEmpty(ctx context.Context, p path, empty bool) {
	wasEmpty := r.empty[p.access]
	r.empty[p.access] = empty
	switch {
	case !empty || wasEmpty || !p.isMounted():
	case r.bounded() || len(r.cursors) > 0 || r.listings == 0 && len(r.finished.byID) > 0:
		p.env.AwaitVerdict(ctx, p.access)
	default:
		p.env.Suspect(p.access)
	}
}
