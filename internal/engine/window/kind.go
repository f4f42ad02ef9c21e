package window

import "github.com/holdfast-io/holdfast/internal/engine/provisional"

// A kind has the rules of one kind of window: which windows a value belongs to, and how they are stored. It reports results through
// [keyWindows]. Its methods apply to the current key, and save what they change. To add a kind, follow slicedWindows:
//
//  1. Give it a windowKind and a constructor in assigner.go, and extend fields, check, definition and assignerOf there.
//  2. Implement this interface and, if the windows end at a time, timeKind. Enter it in newKind.
//  3. Extend [Layout], by which the nodes show windows, find overdue ones, and know what a file sink still has to wait for.
type kind[T any] interface {
	// add adds a final value to its windows. It returns false if the value is late.
	add(v T) (inTime bool, err error)
}

// A timeKind is a kind whose windows end at a time. Each of the first three methods handles one kind of timer.
type timeKind interface {
	// advance reports the windows that the timer closes, discards the expired ones, and sets the next timers of the others. With early
	// results, a closing window replaces them for the reason Allowed. A window may have provisional inputs but no part. Expired windows
	// also leave the Contents, and closed ones go to Lifetime.Keep.
	advance(timer provisional.Timer) error
	// revise reports the windows that have changed after their result.
	revise(timer provisional.Timer) error
	// reportEarly reports the open windows that have changed.
	reportEarly(timer provisional.Timer) error

	// lastWindowOf returns the last window that a single value with this timestamp belongs to, and false if there is none.
	lastWindowOf(at int64) (Window, bool)
	// inputsChanged sets the timers for the windows of a timestamp whose provisional inputs have changed. `existed` is set if that
	// timestamp had provisional inputs before. Even an expired window is revised, because revisions fire before the timer that discards it.
	inputsChanged(at int64, existed bool) error
	// fold adds an input that has become final to the stored parts. This changes no result.
	fold(in provisional.Input) error
}

func newKind[T, V any](windows *keyWindows[T, V], a Assigner) (kind[T], error) {
	switch a.kind {
	case byCount:
		return newCountWindows(windows, a), nil
	case bySession:
		return newSessionWindows(windows, a), nil
	default:
		return newSlicedWindows(windows, a)
	}
}
