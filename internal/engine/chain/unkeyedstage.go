package chain

import "slices"

// unkeyedStage is the stage for operators that have side effects but no keys: functions with operator state, and sinks. The stage
// buffers values while a batch is collected, and then processes those values record by record, so that a checkpoint can cut between
// any two records.
type unkeyedStage[T any] struct {
	task    *Task
	call    func(v T) error
	values  []T
	records []int
	next    int
}

func (u *unkeyedStage[T]) collect(v T) error {
	u.values = append(u.values, v)
	u.records = append(u.records, u.task.Record)
	return nil
}

func (u *unkeyedStage[T]) lookUp() error               { return nil }
func (u *unkeyedStage[T]) fault() (int, string, error) { return 0, "", nil }

func (u *unkeyedStage[T]) drop(failed func(record int) bool) {
	u.values, u.records = without(u.values, u.records, failed)
}

func (u *unkeyedStage[T]) skip(record int) {
	for u.next < len(u.records) && u.records[u.next] <= record {
		u.next++
	}
}

func (u *unkeyedStage[T]) rewind(record int) { u.next, _ = slices.BinarySearch(u.records, record) }

func (u *unkeyedStage[T]) process(n, to int) (int, error) {
	for more := true; more; more = n < to && u.task.Runtime.MayGoOn() {
		u.task.Record = n
		for u.next < len(u.values) && u.records[u.next] == n {
			v := u.values[u.next]
			u.next++
			if err := u.call(v); err != nil {
				return n, err
			}
		}
		n++
	}
	return n, nil
}

func (u *unkeyedStage[T]) reset() {
	clear(u.values)
	u.values, u.records, u.next = u.values[:0], u.records[:0], 0
}

// `without` returns the values of records that have not failed.
func without[T any](values []T, records []int, failed func(record int) bool) ([]T, []int) {
	n := 0
	for i, record := range records {
		if !failed(record) {
			values[n], records[n] = values[i], record
			n++
		}
	}
	clear(values[n:])
	return values[:n], records[:n]
}

// UnkeyedInput returns the input function of an operator without keys. If `direct` is set, the input already follows a stage, so
// the function calls the operator directly. Otherwise the input becomes a new stage.
func UnkeyedInput[T any](b *Builder, direct bool, call func(v T) error) func(T) error {
	if s := b.Task.Scheduler; s != nil {
		return s.UnkeyedInput(call).(func(T) error)
	}
	if direct {
		return call
	}
	u := &unkeyedStage[T]{task: b.Task, call: call}
	b.Task.stages = append(b.Task.stages, u)
	return u.collect
}
