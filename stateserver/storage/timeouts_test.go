package storage_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// silent is a scheme whose library knows no contexts, and whose server stops answering.
type silent struct {
	opens atomic.Bool // the directory, and files: only what comes after hangs
	back  chan struct{}
	// aborted and closed are writers and readers that were ended.
	aborted, closed atomic.Int32
}

func (s *silent) Open(context.Context, storage.Location, storage.Location) (storage.Storage, error) {
	if !s.opens.Load() {
		<-s.back
	}
	return silentDir{s}, nil
}

type silentDir struct{ *silent }

func (s silentDir) hang() error {
	<-s.back
	return nil
}

func (silentDir) URL() string  { return "hdfs://nn/x" }
func (silentDir) Close() error { return nil }
func (s silentDir) Create(context.Context, string) (storage.Writer, error) {
	if !s.opens.Load() {
		<-s.back
	}
	return silentFile(s), nil
}

func (s silentDir) Open(context.Context, string, int64, int64) (io.ReadCloser, error) {
	if !s.opens.Load() {
		<-s.back
	}
	return silentReader(s), nil
}
func (s silentDir) Stat(context.Context, string) (storage.FileInfo, error) {
	return storage.FileInfo{}, s.hang()
}

func (s silentDir) List(context.Context, string) iter.Seq2[storage.FileInfo, error] {
	return func(yield func(storage.FileInfo, error) bool) {
		if yield(storage.FileInfo{Name: "first"}, nil) {
			<-s.back
		}
	}
}
func (s silentDir) Delete(context.Context, string) error    { return s.hang() }
func (s silentDir) DeleteAll(context.Context, string) error { return s.hang() }
func (s silentDir) DeleteUnfinished(context.Context, string, time.Time) (int, error) {
	return 0, s.hang()
}

type silentFile struct{ *silent }

func (f silentFile) Write(p []byte) (int, error) { <-f.back; return len(p), nil }
func (f silentFile) Commit() error               { <-f.back; return nil }
func (f silentFile) Abort() error                { f.aborted.Add(1); return nil }

type silentReader struct{ *silent }

func (r silentReader) Read(p []byte) (int, error) {
	<-r.back
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}
func (r silentReader) Close() error { r.closed.Add(1); return nil }

// calls are all that can be asked of a directory.
func callsOf(s storage.Storage) map[string]func(ctx context.Context) error {
	return map[string]func(ctx context.Context) error{
		"write": func(ctx context.Context) error {
			w, err := s.Create(ctx, "f")
			if err != nil {
				return err
			}
			_, err = w.Write([]byte("x"))
			return errors.Join(err, w.Abort())
		},
		"commit": func(ctx context.Context) error {
			w, err := s.Create(ctx, "f")
			if err != nil {
				return err
			}
			return w.Commit()
		},
		"read": func(ctx context.Context) error {
			in, err := s.Open(ctx, "f", 0, -1)
			if err != nil {
				return err
			}
			p := []byte("mine")
			_, err = in.Read(p)
			if string(p) != "mine" {
				err = errors.New("a call that was given up wrote into the bytes of its caller")
			}
			return errors.Join(err, in.Close())
		},
		"list": func(ctx context.Context) error { _, err := storage.ListAll(ctx, s, ""); return err },
		"stat": func(ctx context.Context) error { _, err := s.Stat(ctx, "f"); return err },
		"delete": func(ctx context.Context) error {
			return s.Delete(ctx, "f")
		},
		"delete all":        func(ctx context.Context) error { return s.DeleteAll(ctx, "d") },
		"delete unfinished": func(ctx context.Context) error { _, err := s.DeleteUnfinished(ctx, "", time.Now()); return err },
	}
}

// Every call of a storage that does not answer ends: at its deadline with an error that
// may heal and names the directory, and at once when its context ends.
func TestBounded_SilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &silent{back: make(chan struct{})}
		server.opens.Store(true)
		r := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"hdfs": server})
		s, err := r.Open(t.Context(), "hdfs://nn/x")
		require.NoError(t, err)
		for name, do := range callsOf(s) {
			began := time.Now()
			err := do(t.Context())
			if took := time.Since(began); took > 11*time.Minute || !errors.Is(err, storage.ErrUnavailable) || storage.Permanent(err) || !strings.Contains(err.Error(), "hdfs://nn/x") {
				t.Errorf("%s ended after %s: %v", name, took, err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			began = time.Now()
			err = do(ctx)
			cancel()
			if took := time.Since(began); took > 2*time.Second || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s ended %s after its context: %v", name, took, err)
			}
		}
		server.opens.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Open(ctx, "hdfs://nn/y"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("open: %v", err)
		}
		close(server.back)
		synctest.Wait()
		if a, c := server.aborted.Load(), server.closed.Load(); a != 2 || c != 2 {
			t.Errorf("%d writers and %d readers that were given up are ended, want 2 each", a, c)
		}
	})
}

// However many callers come to a mount that hangs, only so many threads do.
func TestBounded_HangingCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &silent{back: make(chan struct{})}
		server.opens.Store(true)
		s, err := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"hdfs": server}).Open(t.Context(), "hdfs://nn/x")
		require.NoError(t, err)
		for range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, _ = s.Stat(ctx, "f")
			cancel()
		}
		began := time.Now()
		if _, err := s.Stat(t.Context(), "f"); !errors.Is(err, storage.ErrUnavailable) || time.Since(began) > 0 {
			t.Errorf("the 101st call ended after %s: %v", time.Since(began), err)
		}
		close(server.back)
		synctest.Wait()
		if _, err := s.Stat(t.Context(), "f"); err != nil {
			t.Errorf("once the server is back: %v", err)
		}
	})
}
