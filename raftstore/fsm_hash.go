package raftstore

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// hashesKept is how many marked hashes a node remembers.
const hashesKept = 16

// hashLog keeps the hash of the whole state at each index that a MarkHash command marked. Replicas are equal if and only if their
// hashes at the same index are equal. Apply captures the view, and the hash is computed in the background.
type hashLog struct {
	mu   sync.Mutex
	list []*markedHash
}

type markedHash struct {
	index uint64
	done  chan struct{}
	hash  string
	err   error
}

func (l *hashLog) take(index uint64, v *fsmView) {
	h := &markedHash{index: index, done: make(chan struct{})}
	l.mu.Lock()
	l.list = append(l.list, h)
	if len(l.list) > hashesKept {
		l.list = l.list[1:]
	}
	l.mu.Unlock()
	go func() {
		defer close(h.done)
		defer v.Release()
		h.hash, h.err = v.hash()
	}()
}

func (l *hashLog) find(index uint64) *markedHash {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.list {
		if h.index == index {
			return h
		}
	}
	return nil
}

// `hash` returns a hash of all records and the keyed state. The result depends only on the content, not on the layout. From cluster
// version 2 on, the hash excludes error messages, which two builds may word differently. `hash` temporarily removes those messages
// from the view, so no one else may use the view during the call.
func (v *fsmView) hash() (string, error) {
	d := xxhash.New()
	var size [8]byte
	withTexts := !feature.UncomparedTexts.EnabledAt(v.records[0].GetMeta().GetClusterVersion())
	for _, r := range v.records {
		b, err := marshalForHash(r, withTexts)
		if err != nil {
			return "", fmt.Errorf("hash a coordinator record: %w", err)
		}
		binary.LittleEndian.PutUint64(size[:], uint64(len(b)))
		_, _ = d.Write(size[:])
		_, _ = d.Write(b)
	}
	return fmt.Sprintf("%016x%016x", d.Sum64(), v.keyed.Hash()), nil
}

func marshalForHash(r *internalv1.Record, withTexts bool) ([]byte, error) {
	if !withTexts {
		for _, e := range errorsIn(r.ProtoReflect(), nil) {
			text := e.Message
			e.Message = ""
			defer func() { e.Message = text }()
		}
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(r)
}

// errorsIn appends the errors in m to `found`. It skips map fields, because no record stores messages in a map.
func errorsIn(m protoreflect.Message, found []*holdfastv1.Error) []*holdfastv1.Error {
	if e, ok := m.Interface().(*holdfastv1.Error); ok {
		return append(found, e)
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				found = errorsIn(v.List().Get(i).Message(), found)
			}
		default:
			found = errorsIn(v.Message(), found)
		}
		return true
	})
	return found
}

// stateHash waits for this node's hash of the state at the marked log index.
func (f *fsm) stateHash(ctx context.Context, index uint64) (string, error) {
	h := f.hashes.find(index)
	if h == nil {
		return "", fmt.Errorf("no hash was marked at index %d on this node since it started", index)
	}
	select {
	case <-h.done:
		return h.hash, h.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
