// Package snapshots reads checkpoints and savepoints from their directories, through any node that answers.
package snapshots

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// openLimit is how long a node may take to send the first entries. For a backend's native snapshot the node may have to fetch
	// files first.
	openLimit = 5 * time.Minute
	// verifyLimit is the timeout for reading all files of a snapshot.
	verifyLimit = 12 * time.Hour
)

// URL turns an absolute path into the file URL that nodes expect, and returns anything else unchanged.
func URL(path string) string {
	if strings.HasPrefix(path, "/") {
		return "file://" + path
	}
	return path
}

// Describe returns a summary of a snapshot's contents.
func Describe(ctx context.Context, c *connect.Cluster, path string) (*holdfastv1.SnapshotDescription, error) {
	var answer *holdfastv1.DescribeSnapshotResponse
	err := c.DoSlowly(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		answer, err = holdfastv1.NewStateServiceClient(conn).DescribeSnapshot(ctx, &holdfastv1.DescribeSnapshotRequest{Path: URL(path)})
		return err
	})
	return answer.GetSnapshot(), err
}

// Reader reads the entries of one state, in the order of key group and key.
type Reader struct {
	stream     grpc.ServerStreamingClient[holdfastv1.ReadSnapshotResponse]
	cancel     context.CancelFunc
	descriptor *holdfastv1.StateDescriptor
	batch      []*holdfastv1.StateEntry
	err        error
}

// Open starts reading the requested state. The caller must call Close.
func Open(ctx context.Context, c *connect.Cluster, request *holdfastv1.ReadSnapshotRequest) (*Reader, error) {
	var r *Reader
	err := c.DoWithin(ctx, openLimit, func(try context.Context, conn grpc.ClientConnInterface) error {
		// The stream outlives the call that opens the stream.
		life, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(try, bug.Guarded(cancel))
		stream, err := holdfastv1.NewStateServiceClient(conn).ReadSnapshot(life, request)
		var first *holdfastv1.ReadSnapshotResponse
		if err == nil {
			first, err = stream.Recv()
		}
		if !stop() {
			err = status.FromContextError(try.Err()).Err()
		}
		if errors.Is(err, io.EOF) {
			err = errors.New("the node sent no description of the state")
		}
		if err != nil {
			cancel()
			return err
		}
		r = &Reader{stream: stream, cancel: cancel, descriptor: first.GetStateDescriptor(), batch: first.GetEntries()}
		return nil
	})
	return r, err
}

// Descriptor returns the descriptor that says how to decode the values.
func (r *Reader) Descriptor() *holdfastv1.StateDescriptor { return r.descriptor }

// Next returns the next entry, or nil after the last one. After an error it returns nil, and Err returns the error.
func (r *Reader) Next() *holdfastv1.StateEntry {
	for len(r.batch) == 0 && r.err == nil {
		m, err := r.stream.Recv()
		r.batch, r.err = m.GetEntries(), err
	}
	if len(r.batch) == 0 {
		return nil
	}
	e := r.batch[0]
	r.batch = r.batch[1:]
	return e
}

// Err returns the error that ended the reading early, if any.
func (r *Reader) Err() error {
	if r.err == nil || errors.Is(r.err, io.EOF) {
		return nil
	}
	return exit.FromRPC(r.err)
}

// Close stops reading.
func (r *Reader) Close() { r.cancel() }

// Verification is the result of reading every file of a snapshot.
type Verification struct {
	Problems []*holdfastv1.SnapshotProblem
	Verified *holdfastv1.SnapshotVerified
}

// Verify reads every file of a snapshot, and calls `found` with the number of problems found so far.
func Verify(ctx context.Context, c *connect.Cluster, path string, found func(int)) (*Verification, error) {
	var v *Verification
	err := c.DoWithin(ctx, verifyLimit, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		v = &Verification{}
		stream, err := holdfastv1.NewStateServiceClient(conn).VerifySnapshot(ctx, &holdfastv1.VerifySnapshotRequest{Path: URL(path)})
		if err != nil {
			return err
		}
		for {
			m, err := stream.Recv()
			switch {
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				return err
			case m.GetProblem() != nil:
				v.Problems = append(v.Problems, m.GetProblem())
				found(len(v.Problems))
			case m.GetVerified() != nil:
				v.Verified = m.GetVerified()
			}
		}
	})
	if err == nil && v.Verified == nil {
		err = exit.Errorf(exit.Failure, "the node stopped answering before it had read every file of %s", path)
	}
	return v, err
}
