package rocksdb

import (
	"context"
	"log/slog"
	"sync/atomic"
)

// `life` holds the context and failure status that the trees and files of one state share.
type life struct {
	// ctx ends when the state is about to be closed.
	ctx  context.Context
	stop context.CancelFunc
	log  *slog.Logger
	// `waits` is set if reads wait for an unreachable storage instead of failing.
	waits atomic.Bool
	// `linked` is set once a checkpoint has taken a table by a hard link.
	linked atomic.Bool
	// `warned` is the minute in which the last warning about an unreachable storage was logged.
	warned atomic.Int64
	// slowReads counts the random reads of tables that had to wait.
	slowReads atomic.Int64
	lost      atomic.Pointer[error]
}

// fail marks the state as lost. The first reason is kept.
func (l *life) fail(err error) { l.lost.CompareAndSwap(nil, &err) }

// err returns why the state is lost, or nil.
func (l *life) err() error {
	if err := l.lost.Load(); err != nil {
		return *err
	}
	return nil
}
