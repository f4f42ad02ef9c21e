package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync/atomic"
	"time"
)

// Every storage call has a deadline, even if the scheme's library takes no contexts or the kernel waits for a mount whose server is
// gone. An abandoned call continues in its goroutine until the library returns, and then closes whatever the call opened.

const (
	// callLimit is the deadline of a small call: one request, or one buffer of a file.
	callLimit = 2 * time.Minute
	// wholeLimit is the deadline of calls whose work grows with the data: Commit and DeleteAll.
	wholeLimit = 10 * time.Minute
	// partingLimit is how long to wait for a call to return after its context has ended. The call is then abandoned.
	partingLimit = 250 * time.Millisecond
	// maxHanging limits how many abandoned calls to one root may still be running. At the limit, new calls fail at once. Each
	// abandoned call holds a goroutine, and on a mount also a thread.
	maxHanging = 100
	// pieceSize is the most bytes that one call reads or writes.
	pieceSize = 256 << 10
)

// `calls` tracks the calls to one root.
type calls struct{ hanging atomic.Int32 }

// A `call` is a function together with its deadline.
type call[T any] struct {
	op, url string
	limit   time.Duration
	do      func() (T, error)
	// `late` receives the result of an abandoned call, in that call's goroutine. It may be nil.
	late func(T, error)
	// `parting` marks a call that releases a resource. Such calls are made even if maxHanging has been reached.
	parting bool
}

// run starts c, and waits until c returns, c's deadline passes or ctx ends. givenUp is true if the call is still running.
func run[T any](ctx context.Context, all *calls, c call[T]) (out T, givenUp bool, err error) {
	if n := all.hanging.Load(); n >= maxHanging && !c.parting {
		return out, false, &Error{
			Op: c.op, URL: c.url, Kind: ErrUnavailable, Err: fmt.Errorf("%d calls to this storage are already waiting for an answer", n), Remedy: silentRemedy,
		}
	}
	type result struct {
		v   T
		err error
	}
	done, left := make(chan result), make(chan struct{})
	go func() {
		v, err := c.do()
		select {
		case done <- result{v, err}:
		case <-left:
			all.hanging.Add(-1)
			if c.late != nil {
				c.late(v, err)
			}
		}
	}()
	timer := time.NewTimer(c.limit)
	defer timer.Stop()
	select {
	case r := <-done:
		return r.v, false, r.err
	case <-timer.C:
	case <-ctx.Done():
		// Give a library that honors its context time to clean up and return.
		timer.Reset(partingLimit)
		select {
		case r := <-done:
			return r.v, false, r.err
		case <-timer.C:
		}
	}
	all.hanging.Add(1)
	close(left)
	if err := ctx.Err(); err != nil {
		return out, true, &Error{Op: c.op, URL: c.url, Err: err}
	}
	return out, true, &Error{Op: c.op, URL: c.url, Kind: ErrUnavailable, Err: fmt.Errorf("the storage has given no answer for %s", c.limit), Remedy: silentRemedy}
}

const silentRemedy = "check that its server is running and can be reached from this node"

// `bounded` is a storage whose calls have a deadline.
type bounded struct {
	s   Storage
	all *calls
}

// Unwrap returns the wrapped storage.
func (b *bounded) Unwrap() Storage { return b.s }

// URL implements [Storage].
func (b *bounded) URL() string { return b.s.URL() }

// `one` runs a call whose result needs no cleanup if the call is abandoned.
func one[T any](ctx context.Context, b *bounded, op, name string, limit time.Duration, do func(ctx context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out, _, err := run(ctx, b.all, call[T]{op: op, url: JoinURL(b.URL(), name), limit: limit, do: func() (T, error) { return do(ctx) }})
	return out, err
}

// Stat implements [Storage].
func (b *bounded) Stat(ctx context.Context, name string) (FileInfo, error) {
	return one(ctx, b, "stat", name, callLimit, func(ctx context.Context) (FileInfo, error) { return b.s.Stat(ctx, name) })
}

// Delete implements [Storage].
func (b *bounded) Delete(ctx context.Context, name string) error {
	_, err := one(ctx, b, "delete", name, callLimit, func(ctx context.Context) (struct{}, error) { return struct{}{}, b.s.Delete(ctx, name) })
	return err
}

// DeleteAll implements [Storage].
func (b *bounded) DeleteAll(ctx context.Context, dir string) error {
	_, err := one(ctx, b, "delete", dir, wholeLimit, func(ctx context.Context) (struct{}, error) { return struct{}{}, b.s.DeleteAll(ctx, dir) })
	return err
}

// DeleteUnfinished implements [Storage].
func (b *bounded) DeleteUnfinished(ctx context.Context, dir string, before time.Time) (int, error) {
	return one(ctx, b, "delete unfinished files of", dir, wholeLimit, func(ctx context.Context) (int, error) {
		return b.s.DeleteUnfinished(ctx, dir, before)
	})
}

// Close implements [Storage].
func (b *bounded) Close() error {
	_, _, err := run(context.Background(), b.all, call[struct{}]{
		op: "close", url: b.URL(), limit: partingLimit, parting: true,
		do: func() (struct{}, error) { return struct{}{}, b.s.Close() },
	})
	return err
}

// `listed` is the result of one step of a listing.
type listed struct {
	info FileInfo
	err  error
	more bool
}

// List implements [Storage]. The deadline applies to each step.
func (b *bounded) List(ctx context.Context, dir string) iter.Seq2[FileInfo, error] {
	return func(yield func(FileInfo, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		next, stop := iter.Pull2(b.s.List(ctx, dir))
		for {
			it, givenUp, err := run(ctx, b.all, call[listed]{
				op: "list", url: JoinURL(b.URL(), dir), limit: callLimit,
				do: func() (it listed, err error) {
					it.info, it.err, it.more = next()
					return it, nil
				},
				late: func(listed, error) { stop() },
			})
			if err != nil {
				yield(FileInfo{}, err)
			}
			if err != nil || !it.more || !yield(it.info, it.err) {
				if !givenUp {
					cancel()
					stop()
				}
				return
			}
		}
	}
}

// Create implements [Storage].
func (b *bounded) Create(ctx context.Context, name string) (Writer, error) {
	ctx, cancel := context.WithCancel(ctx)
	w, _, err := run(ctx, b.all, call[Writer]{
		op: "write", url: JoinURL(b.URL(), name), limit: callLimit,
		do: func() (Writer, error) { return b.s.Create(ctx, name) },
		late: func(w Writer, err error) {
			if err == nil {
				_ = w.Abort() // any leftover is deleted later, once it is old enough
			}
		},
	})
	if err != nil {
		cancel()
		return nil, err
	}
	return &boundedWriter{b: b, name: name, ctx: ctx, cancel: cancel, w: w}, nil
}

// boundedWriter copies the bytes of each write, because an abandoned call may still read those bytes after the caller has reused
// the original buffer.
type boundedWriter struct {
	b      *bounded
	name   string
	ctx    context.Context
	cancel context.CancelFunc
	w      Writer
	piece  []byte
	gone   error // set if a call was abandoned; that call ends w when it returns
}

func (w *boundedWriter) run(c call[int]) (int, error) {
	if w.gone != nil {
		return 0, w.gone
	}
	c.url = JoinURL(w.b.URL(), w.name)
	n, givenUp, err := run(w.ctx, w.b.all, c)
	if givenUp {
		w.gone = err
		w.cancel()
	}
	return n, err
}

// Write implements io.Writer.
func (w *boundedWriter) Write(p []byte) (n int, err error) {
	for {
		piece := append(w.piece[:0], p[n:min(n+pieceSize, len(p))]...)
		w.piece = piece
		k, err := w.run(call[int]{
			op: "write", limit: callLimit, do: func() (int, error) { return w.w.Write(piece) }, late: func(int, error) { _ = w.w.Abort() },
		})
		n += k
		if err != nil || n >= len(p) {
			return n, err
		}
	}
}

// Commit implements [Writer].
func (w *boundedWriter) Commit() error {
	defer w.cancel()
	_, err := w.run(call[int]{op: "commit", limit: wholeLimit, do: func() (int, error) { return 0, w.w.Commit() }})
	return err
}

// Abort implements [Writer]. It waits only while the writer's context lasts.
func (w *boundedWriter) Abort() error {
	if w.gone != nil {
		return nil
	}
	defer w.cancel()
	_, err := w.run(call[int]{op: "abort", limit: callLimit, do: func() (int, error) { return 0, w.w.Abort() }, parting: true})
	return err
}

// Open implements [Storage].
func (b *bounded) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	in, _, err := run(ctx, b.all, call[io.ReadCloser]{
		op: "read", url: JoinURL(b.URL(), name), limit: callLimit,
		do: func() (io.ReadCloser, error) { return b.s.Open(ctx, name, offset, length) },
		late: func(in io.ReadCloser, err error) {
			if err == nil {
				_ = in.Close() // it was not read
			}
		},
	})
	if err != nil {
		cancel()
		return nil, err
	}
	return &boundedReader{b: b, name: name, ctx: ctx, cancel: cancel, in: in}, nil
}

// boundedReader reads into a buffer of its own, because an abandoned call may still write to the buffer. It reads ahead by growing
// amounts, because handing a call to another goroutine costs about as much as a small read.
type boundedReader struct {
	b      *bounded
	name   string
	ctx    context.Context
	cancel context.CancelFunc
	in     io.ReadCloser
	piece  []byte
	rest   []byte // the part of the field `piece` that has not been returned yet
	after  error  // the error of the call that filled the buffer, returned after the unread bytes
	gone   error  // set if a call was abandoned; that call closes the underlying reader when it returns
}

// Read implements io.Reader.
func (r *boundedReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.after == nil || r.ctx.Err() != nil {
		if err := r.fill(len(p)); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	if len(r.rest) > 0 {
		return n, nil
	}
	err := r.after
	if !errors.Is(err, io.EOF) {
		r.after = nil // the next call reports the error if the error persists
	}
	return n, err
}

// fill reads the next piece. It returns an error only if the call was abandoned.
func (r *boundedReader) fill(want int) error {
	if r.gone != nil {
		return r.gone
	}
	if size := min(max(want, 2*cap(r.piece)), pieceSize); size > cap(r.piece) {
		r.piece = make([]byte, size)
	}
	piece := r.piece[:cap(r.piece)]
	n, givenUp, err := run(r.ctx, r.b.all, call[int]{
		op: "read", url: JoinURL(r.b.URL(), r.name), limit: callLimit,
		do: func() (int, error) { return r.in.Read(piece) }, late: func(int, error) { _ = r.in.Close() },
	})
	if givenUp {
		r.gone, r.piece, r.rest = err, nil, nil
		r.cancel()
		return err
	}
	r.rest, r.after = piece[:n], err
	return nil
}

// Close implements io.Closer.
func (r *boundedReader) Close() error {
	defer r.cancel()
	if r.gone != nil {
		return nil
	}
	_, givenUp, err := run(r.ctx, r.b.all, call[struct{}]{
		op: "close", url: JoinURL(r.b.URL(), r.name), limit: partingLimit,
		do: func() (struct{}, error) { return struct{}{}, r.in.Close() }, parting: true,
	})
	if givenUp {
		return nil // it was only read
	}
	return err
}
