//go:build full

package integration

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestKeyTypes_NoDifference: programs of clients that know the type of their keys and of those that do not run one job.
func TestKeyTypes_NoDifference(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	spec := harness.FlusherConfig{Job: "keys", Pause: time.Second}.Spec()
	id := c.MustSubmit(spec)
	for _, typ := range []string{"string", ""} {
		spec.Operators[1].Inputs[0].KeyType = typ
		if joined, err := c.Submit(spec, ""); joined != id || err != nil {
			t.Errorf("with keys of the type %q: job %s, %v; want %s", typ, joined, err, id)
		}
	}
}

// TestTypesEvolve runs a program that counts in states of many types, and then releases of it that declare them otherwise.
// Each must find in all of them the count that the one before left.
func TestTypesEvolve(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	for _, backend := range []holdfast.StateBackend{holdfast.MemoryStateBackend{}, holdfast.RocksDBStateBackend{}} {
		name := strings.ToLower(strings.TrimPrefix(strings.TrimSuffix(fmt.Sprintf("%T", backend), "StateBackend"), "holdfast."))
		t.Run(name, func(t *testing.T) {
			c := c.For(t)
			path := ""
			for i, release := range []func() countsEverywhere{firstTypes, secondTypes, thirdTypes} {
				job := fmt.Sprintf("evolves-%s-%d", name, i+1)
				if i == 2 { // this release has no such field
					t.Setenv("HOLDFAST_DROP_STATES", "counter/fields/Premium")
				}
				path = runRelease(t, c, job, backend, release(), path)
			}
			keysOfAnotherType(t, c, name, path)
		})
	}
}

// keysOfAnotherType: by them no state would be found, and everything would be counted from the beginning.
func keysOfAnotherType(t *testing.T, c *harness.Cluster, name, from string) {
	t.Helper()
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler)),
		holdfast.WithRestore(holdfast.Restore{Path: from}))
	env.EnableCheckpointing(100 * time.Millisecond)
	records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 3, RecordsPerSecond: 200}),
		func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	f := &countEverywhere{counts: thirdTypes()}
	holdfast.FlatMap(holdfast.KeyBy(records, func(k string) int { return len(k) }), "counter", f).Print()
	var refused *holdfast.StatusError
	if err := env.Execute(t.Context(), "other-keys-"+name); !errors.As(err, &refused) || refused.Reason != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE {
		t.Errorf("strings became integers as keys: %v", err)
	}
}

// runRelease runs a release from a savepoint, until it has read and written every state, and stops it with another one.
func runRelease(t *testing.T, c *harness.Cluster, job string, backend holdfast.StateBackend, counts countsEverywhere, from string) (savepoint string) {
	t.Helper()
	options := []holdfast.Option{holdfast.WithAddresses(c.Addresses()[0]), holdfast.WithLogger(slog.New(slog.DiscardHandler))}
	if from != "" {
		options = append(options, holdfast.WithRestore(holdfast.Restore{Path: from}))
	}
	env := holdfast.GetExecutionEnvironment(options...)
	env.EnableCheckpointing(100 * time.Millisecond)
	env.SetCheckpointStorage(c.CheckpointDir("evolves"))
	env.SetStateBackend(backend)
	env.SetRestartStrategy(holdfast.NoRestart())
	records := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Keys: 3, RecordsPerSecond: 200}),
		func(r holdfast.Record) (string, error) { return string(r.Key), nil })
	f := &countEverywhere{counts: counts, continues: from != "", records: new(atomic.Int64)}
	holdfast.FlatMap(holdfast.KeyBy(records, func(k string) string { return k }), "counter", f).Print()
	ended := make(chan error, 1)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() { ended <- env.Execute(ctx, job) }()
	c.Until(job+" to count", func() error {
		select {
		case err := <-ended:
			t.Fatalf("%s ended: %v", job, err)
		default:
		}
		if n := f.records.Load(); n < 60 {
			return fmt.Errorf("it has counted %d records", n)
		}
		return nil
	})
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	savepoint = c.StopWithSavepoint(job, c.CheckpointDir("savepoints"), false)
	if err := <-ended; err != nil {
		t.Fatalf("%s: %v", job, err)
	}
	return savepoint
}

// counts reads and writes one count in a state of some type.
type counts struct {
	what string
	open func(ctx holdfast.RuntimeContext) error
	get  func() (int, error)
	put  func(n int) error
}

type countsEverywhere []*counts

// countEverywhere keeps the count of each key in every state.
type countEverywhere struct {
	counts    countsEverywhere
	continues bool
	records   *atomic.Int64 // each attempt has a copy of the function
	seen      map[string]bool
}

func (f *countEverywhere) Open(ctx holdfast.RuntimeContext) error {
	f.seen = map[string]bool{}
	var errs []error
	for _, c := range f.counts {
		errs = append(errs, c.open(ctx))
	}
	return errors.Join(errs...)
}

func (f *countEverywhere) FlatMap(key string, _ holdfast.Collector[string]) error {
	first, err := f.counts[0].get()
	if err != nil {
		return err
	}
	if f.continues && first == 0 {
		return fmt.Errorf("nothing was restored of key %q", key)
	}
	for _, c := range f.counts {
		switch n, err := c.get(); {
		case err != nil:
			return err
		case n != first && (c.what != "operator" || n == 0 && f.continues):
			return fmt.Errorf("%s has %d, and %s has %d", f.counts[0].what, first, c.what, n)
		}
		if err := c.put(first + 1); err != nil {
			return err
		}
	}
	f.records.Add(1)
	return nil
}

func value[T any](d holdfast.ValueStateDescriptor[T], get func(T) int, put func(int) T) *counts {
	var s *holdfast.ValueState[T]
	return &counts{
		what: d.Name,
		open: func(ctx holdfast.RuntimeContext) (err error) { s, err = holdfast.GetState(ctx, d); return err },
		get: func() (int, error) {
			v, err := s.Value()
			return get(v), err
		},
		put: func(n int) error { return s.Update(put(n)) },
	}
}

// list has as many elements as were counted, each with its number.
func list[T any](d holdfast.ListStateDescriptor[T], get func(T) int, put func(int) T) *counts {
	var s *holdfast.ListState[T]
	return &counts{
		what: d.Name,
		open: func(ctx holdfast.RuntimeContext) (err error) { s, err = holdfast.GetListState(ctx, d); return err },
		get: func() (int, error) {
			all, err := s.Get()
			for i, v := range all {
				if get(v) != i+1 {
					return 0, fmt.Errorf("element %d of %s is %v", i, d.Name, v)
				}
			}
			return len(all), err
		},
		put: func(n int) error { return s.Add(put(n)) },
	}
}

func entry[T any](d holdfast.MapStateDescriptor[string, T], get func(T) int, put func(int) T) *counts {
	var s *holdfast.MapState[string, T]
	return &counts{
		what: d.Name,
		open: func(ctx holdfast.RuntimeContext) (err error) { s, err = holdfast.GetMapState(ctx, d); return err },
		get: func() (int, error) {
			v, _, err := s.Get("n")
			return get(v), err
		},
		put: func(n int) error { return s.Put("n", put(n)) },
	}
}

// operatorList is of the subtask and not of the key: it has the count of the last record.
func operatorList[T any](d holdfast.OperatorListStateDescriptor[T], get func(T) int, put func(int) T) *counts {
	var s *holdfast.OperatorListState[T]
	return &counts{
		what: "operator",
		open: func(ctx holdfast.RuntimeContext) (err error) {
			s, err = holdfast.GetOperatorListState(ctx, d)
			return err
		},
		get: func() (int, error) {
			all, err := s.Get()
			if err != nil || len(all) == 0 {
				return 0, err
			}
			return get(all[0]), nil
		},
		put: func(n int) error { return s.Update([]T{put(n)}) },
	}
}

func number[T int | int64 | float64](v T) int   { return int(v) }
func numbered[T int | int64 | float64](n int) T { return T(n) }
func parsed(s string) int                       { n, _ := strconv.Atoi(s); return n }

// The type of a state in three releases: a field more, a field less.
type (
	profile1 struct{ Visits int }
	profile2 struct {
		Visits  int
		Premium bool
	}
	profile3 struct {
		Visits int
		Name   string
	}
)

var hour = holdfast.NewStateTTLConfig(time.Hour)

func firstTypes() countsEverywhere {
	return countsEverywhere{
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl added"}, number, numbered),
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl removed", TTL: hour}, number, numbered),
		value(holdfast.ValueStateDescriptor[int64]{Name: "wider"}, number, numbered),
		value(holdfast.ValueStateDescriptor[profile1]{Name: "fields"}, func(p profile1) int { return p.Visits }, func(n int) profile1 { return profile1{n} }),
		value(holdfast.ValueStateDescriptor[string]{Name: "migrated"}, parsed, strconv.Itoa),
		list(holdfast.ListStateDescriptor[int64]{Name: "list"}, number, numbered),
		entry(holdfast.MapStateDescriptor[string, string]{Name: "map", TTL: hour}, parsed, strconv.Itoa),
		operatorList(holdfast.OperatorListStateDescriptor[string]{Name: "of the subtask"}, parsed, strconv.Itoa),
	}
}

func secondTypes() countsEverywhere {
	fromText := holdfast.MigrateFrom(0, func(s string) (int64, error) { return strconv.ParseInt(s, 10, 64) })
	return countsEverywhere{
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl added", TTL: hour}, number, numbered),
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl removed"}, number, numbered),
		value(holdfast.ValueStateDescriptor[float64]{Name: "wider"}, number, numbered),
		value(holdfast.ValueStateDescriptor[profile2]{Name: "fields"}, func(p profile2) int { return p.Visits }, func(n int) profile2 { return profile2{n, true} }),
		value(holdfast.ValueStateDescriptor[int64]{Name: "migrated", TypeVersion: 1, Migrations: []holdfast.Migration[int64]{fromText}}, number, numbered),
		list(holdfast.ListStateDescriptor[float64]{Name: "list", TTL: hour}, number, numbered),
		entry(holdfast.MapStateDescriptor[string, int64]{Name: "map", TypeVersion: 1, Migrations: []holdfast.Migration[int64]{fromText}}, number, numbered),
		operatorList(holdfast.OperatorListStateDescriptor[int64]{Name: "of the subtask", TypeVersion: 1, Migrations: []holdfast.Migration[int64]{fromText}}, number, numbered),
	}
}

// thirdTypes meets values of both releases before it in one list.
func thirdTypes() countsEverywhere {
	fromFloat := holdfast.MigrateFrom(0, func(n float64) (profile3, error) { return profile3{Visits: int(n)}, nil })
	fromText := holdfast.MigrateFrom(0, func(s string) (profile3, error) { return profile3{Visits: parsed(s)}, nil })
	fromNumber := holdfast.MigrateFrom(1, func(n int64) (profile3, error) { return profile3{Visits: int(n)}, nil })
	get, put := func(p profile3) int { return p.Visits }, func(n int) profile3 { return profile3{n, "x"} }
	both := []holdfast.Migration[profile3]{fromText, fromNumber}
	return countsEverywhere{
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl added", TTL: hour.SetUpdateType(holdfast.OnReadAndWrite)}, number, numbered),
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl removed", TTL: hour}, number, numbered),
		value(holdfast.ValueStateDescriptor[float64]{Name: "wider"}, number, numbered),
		value(holdfast.ValueStateDescriptor[profile3]{Name: "fields"}, get, put),
		value(holdfast.ValueStateDescriptor[profile3]{Name: "migrated", TypeVersion: 2, Migrations: both}, get, put),
		list(holdfast.ListStateDescriptor[profile3]{Name: "list", TypeVersion: 1, Migrations: []holdfast.Migration[profile3]{fromFloat}}, get, put),
		entry(holdfast.MapStateDescriptor[string, profile3]{Name: "map", TypeVersion: 2, Migrations: both}, get, put),
		operatorList(holdfast.OperatorListStateDescriptor[profile3]{Name: "of the subtask", TypeVersion: 2, Migrations: both}, get, put),
	}
}
