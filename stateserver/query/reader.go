package query

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
)

const (
	// parallelReads is how many subtasks one request reads at a time.
	parallelReads = 16
	// holderWait is how long to wait for an answer from a node that holds a checkpoint's files.
	holderWait = time.Second
	// rowOverheadBytes is the size of a row in a message, not counting the row's key and value.
	rowOverheadBytes = 16
)

// Reader reads the stored rows of one state. Its errors are gRPC statuses.
type Reader struct {
	Node   hosting.Node
	States *hosting.States
	Source coordinator.StateSource

	// `query` and `withExpired` have the same meaning as in ReadStateRequest.
	query, withExpired bool
	// `outside` is the open snapshot, if the source is given by a path.
	outside *outsideSnapshot
}

// Keys returns one row for each key. If mapKey is not nil, a returned map may omit all entries except the one for mapKey.
func (r *Reader) Keys(ctx context.Context, keys [][]byte, mapKey []byte) ([]*internalv1.StateRow, error) {
	asked := r.distribute(keys)
	answers := make([][]*internalv1.StateRow, len(asked))
	var size atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)
	for i, places := range asked {
		if len(places) == 0 {
			continue
		}
		request := &internalv1.ReadStateRequest{MapKey: mapKey}
		for _, at := range places {
			request.Keys = append(request.Keys, keys[at])
		}
		g.Go(func() error {
			answer, err := r.read(ctx, r.Source.Subtasks[i], request)
			for _, row := range answer.GetRows() {
				if size.Add(int64(len(row.Value))) > hosting.AnswerBytes {
					return answerTooLarge()
				}
			}
			answers[i] = answer.GetRows()
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	rows := make([]*internalv1.StateRow, len(keys))
	for at, key := range keys {
		rows[at] = &internalv1.StateRow{Key: key}
		if size.Add(int64(len(key)+rowOverheadBytes)) > hosting.AnswerBytes {
			return nil, answerTooLarge()
		}
	}
	for i, answer := range answers {
		for n, row := range answer {
			if to := rows[asked[i][n]]; !to.Found {
				to.Found, to.Value = row.Found, row.Value
			}
		}
	}
	return rows, nil
}

func answerTooLarge() error { return failure.InvalidRequest("keys", hosting.ErrAnswerTooLarge.Error()) }

// distribute returns, for each subtask, the indexes of the keys that the subtask may hold.
func (r *Reader) distribute(keys [][]byte) [][]int {
	asked := make([][]int, len(r.Source.Subtasks))
	for at, key := range keys {
		group := keyedstate.KeyGroup(key, max(r.Source.KeyGroups, 1))
		for i, st := range r.Source.Subtasks {
			if r.Source.ByPartition || st.Start <= group && group < st.End {
				asked[i] = append(asked[i], at)
			}
		}
	}
	return asked
}

// Page returns the next rows of one subtask, including expired ones.
func (r *Reader) Page(ctx context.Context, st coordinator.SubtaskRange, at keyedstate.Cursor, limit, maxBytes int) (rows []*internalv1.StateRow, next keyedstate.Cursor, done bool, err error) {
	p := &internalv1.StatePage{KeyGroup: at.KeyGroup, Limit: uint32(limit), MaxBytes: uint32(maxBytes)}
	if at.AfterKey {
		p.AfterKey = append([]byte{}, at.Key...)
	}
	a, err := r.read(ctx, st, &internalv1.ReadStateRequest{Page: p})
	if err != nil {
		return nil, next, false, err
	}
	return a.Rows, keyedstate.Cursor{KeyGroup: a.NextKeyGroup, AfterKey: a.NextAfterKey != nil, Key: a.NextAfterKey}, a.Done, nil
}

// read fills in the request q for a subtask, and sends the request to the right node.
func (r *Reader) read(ctx context.Context, st coordinator.SubtaskRange, q *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	q.SubtaskId, q.StateId, q.CheckpointId = st.ID, r.Source.StateID, r.Source.CheckpointID
	q.Query, q.WithExpired = r.query, r.withExpired
	switch {
	case r.outside != nil:
		return r.readOutside(ctx, st, q)
	case q.CheckpointId != 0:
		return r.readCheckpoint(ctx, q)
	}
	return r.readLive(ctx, q)
}

// readCheckpoint sends the request to the nodes that hold the checkpoint's files, and falls back to reading on this node (rule
// F15).
func (r *Reader) readCheckpoint(ctx context.Context, q *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	var holders map[string]uint64
	r.Node.Read(func(view *coordinator.View, _ *keyed.Store) { holders = view.Holders(q.SubtaskId) })
	q.LogIndex = r.Node.AppliedIndex()
	for _, id := range slices.SortedFunc(maps.Keys(holders), func(a, b string) int { return cmp.Compare(holders[b], holders[a]) }) {
		if id == r.Node.ID() {
			break
		}
		try, cancel := context.WithTimeout(ctx, holderWait)
		answer, err := r.ask(try, id, q)
		cancel()
		if err == nil && answer.CheckpointId == q.CheckpointId {
			return answer, nil
		}
	}
	return r.States.Read(ctx, q)
}

// readLive sends the request to the node that holds the working state.
func (r *Reader) readLive(ctx context.Context, q *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	var v coordinator.SubtaskView
	r.Node.Read(func(view *coordinator.View, _ *keyed.Store) { v, _ = view.Subtask(q.SubtaskId) })
	host := v.NodeID
	if !v.CheckpointsEnabled {
		host = v.Home.NodeID
	}
	switch {
	case !v.OnHost || host == r.Node.ID():
		return r.States.Read(ctx, q)
	case host != "":
		return r.ask(ctx, host, q)
	case v.Attempt == 0: // it never began
		return &internalv1.ReadStateResponse{Done: true}, nil
	}
	return nil, hosting.NoStateNow()
}

func (r *Reader) ask(ctx context.Context, node string, q *internalv1.ReadStateRequest) (*internalv1.ReadStateResponse, error) {
	client, err := r.Node.Peer(node)
	if err != nil {
		return nil, hosting.NoStateNow()
	}
	return client.ReadState(ctx, q)
}
