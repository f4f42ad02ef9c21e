package timers_test

import (
	"encoding/binary"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/timers"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/backendtest"
	"github.com/holdfast-io/holdfast/stateserver/backend/filesystem"
	"github.com/holdfast-io/holdfast/stateserver/backend/rocksdb"
)

// BenchmarkTimers sets timers, most of them due within one second and as many as BENCH_WAITING (a million without it) later. It
// asks while none is due, reads and deletes all that are, and takes a checkpoint after a thousand changes.
func BenchmarkTimers(b *testing.B) {
	waiting, err := strconv.Atoi(os.Getenv("BENCH_WAITING"))
	if err != nil {
		waiting = 1_000_000
	}
	for name, factory := range map[string]backend.Factory{"filesystem": filesystem.New, "rocksdb": rocksdb.New} {
		b.Run(name, func(b *testing.B) {
			for range b.N {
				benchTimers(b, factory, waiting)
			}
		})
	}
}

const benchDue = 1_000_000

func benchTimers(b *testing.B, factory backend.Factory, waiting int) {
	be, err := factory(backend.Env{Dir: b.TempDir(), CacheBytes: 256 << 20, Option: func(string) string { return "" }})
	require.NoError(b, err)
	cfg, err := keyedstate.SpaceConfig{End: 128, NumGroups: 128, States: []keyedstate.StateConfig{{ID: stateID}}}.Normalize()
	require.NoError(b, err)
	st, err := be.Open(b.Context(), backend.Spec{Name: "timers", Space: cfg})
	require.NoError(b, err)
	l := &load{b: b, st: st, index: timers.New(&cfg, stateID)}
	l.set(waiting, func(i int) int64 { return 1<<40 + int64(i) })
	l.measure("ask/us", time.Microsecond, 1, func() { l.due(1 << 30) })
	l.measure("ask-again/us", time.Microsecond, 1000, func() { l.due(1 << 30) })
	l.measure("set/s", time.Second, 1, func() { l.set(benchDue, func(i int) int64 { return int64(i % 1000) }) })
	n := 0
	l.measure("read-due/s", time.Second, 1, func() { n = l.readAll(1 << 30) })
	if n != benchDue {
		b.Fatalf("%d timers were due, want %d", n, benchDue)
	}
	l.measure("fire-due/s", time.Second, 1, func() { n = l.fireAll(1 << 30) })
	if n != benchDue {
		b.Fatalf("%d timers were fired, want %d", n, benchDue)
	}
	files := backendtest.NewFiles()
	var base *backend.Base
	for id := uint64(1); id <= 2; id++ {
		before := files.Written()
		l.set(1000, func(i int) int64 { return 1<<41 + int64(i)*int64(id) })
		l.measure([]string{"", "cut-all/ms", "cut-changes/ms"}[id], time.Millisecond, 1, func() {
			sn, err := st.Cut(id)
			require.NoError(b, err)
			handles, err := sn.Write(b.Context(), files, base, true)
			require.NoError(b, err)
			sn.Release()
			base = &backend.Base{ID: id, Handles: handles}
		})
		b.ReportMetric(float64(files.Written()-before)/1e6, []string{"", "all-MB", "changes-MB"}[id])
	}
	require.NoError(b, st.Close())
	require.NoError(b, be.Close())
}

type load struct {
	b     *testing.B
	st    backend.State
	index *timers.Index
}

func (l *load) measure(unit string, per time.Duration, times int, f func()) {
	began := time.Now()
	for range times {
		f()
	}
	l.b.ReportMetric(float64(time.Since(began))/float64(times)/float64(per), unit)
}

func (l *load) apply(sec *keyedstate.Section) {
	require.NoError(l.b, l.st.Apply([]keyedstate.Section{*sec}, 0))
	l.index.Apply(sec)
}

func (l *load) set(n int, at func(i int) int64) {
	for i := 0; i < n; {
		sec := keyedstate.Section{StateID: stateID, KeyGroup: keyedstate.ByHash}
		for ; i < n && len(sec.Ops) < 1024; i++ {
			key := binary.BigEndian.AppendUint64(nil, uint64(i)*0x9e3779b97f4a7c15)
			before := len(sec.Keys)
			sec.Keys = keyedstate.TimerKey(sec.Keys, keyedstate.Timer{TimeMs: at(i), Key: key})
			sec.Ops, sec.KeyLengths, sec.ValueLengths = append(sec.Ops, keyedstate.OpPut), append(sec.KeyLengths, uint32(len(sec.Keys)-before)), append(sec.ValueLengths, 0)
		}
		l.apply(&sec)
	}
}

func (l *load) read(until int64, after []byte) *timers.Due {
	due, err := l.index.Read(l.st, timers.Query{UntilMs: until, After: after, Limit: 1 << 16, MaxBytes: 1 << 20})
	require.NoError(l.b, err)
	return due
}

func (l *load) due(until int64) int { return len(l.read(until, nil).Lengths) }

func (l *load) readAll(until int64) (n int) {
	var after []byte
	for {
		due := l.read(until, after)
		if len(due.Lengths) == 0 {
			return n
		}
		n += len(due.Lengths)
		after = due.Keys[len(due.Keys)-int(due.Lengths[len(due.Lengths)-1]):]
	}
}

func (l *load) fireAll(until int64) (n int) {
	for {
		due := l.read(until, nil)
		if len(due.Lengths) == 0 {
			return n
		}
		n += len(due.Lengths)
		ops := make([]byte, len(due.Lengths))
		for i := range ops {
			ops[i] = keyedstate.OpDelete
		}
		l.apply(&keyedstate.Section{StateID: stateID, KeyGroup: keyedstate.ByHash, Ops: ops, KeyLengths: due.Lengths, Keys: due.Keys, ValueLengths: make([]uint32, len(ops))})
	}
}
