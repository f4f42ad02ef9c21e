package publishtest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/stateserver/spool"
)

// Values returns the values of all records in the units from `first` to `last`, in order.
func (l *Log) Values(t testing.TB, first, last uint64) []string {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for id := first; id <= last; id++ {
		r := spool.NewReader(bytes.NewReader(l.contents[id]))
		for {
			b, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			values := b.GetValues()
			for _, n := range b.GetValueLengths() {
				out, values = append(out, strings.TrimRight(string(values[:n-1]), " ")), values[n-1:]
			}
		}
	}
	return out
}

// AwaitPublished waits until the log records the given unit as published.
func (l *Log) AwaitPublished(t testing.TB, id uint64) {
	t.Helper()
	await.Until(t, Patience, fmt.Sprintf("PUBLISHED(%d)", id), func() bool { return l.State().Published >= id },
		func() string { s := l.State(); return fmt.Sprintf("published %d, problem %v", s.Published, s.Problem) })
}

// AwaitQuietly is like AwaitPublished, but fails if a problem is recorded meanwhile.
func (l *Log) AwaitQuietly(t testing.TB, id uint64) {
	t.Helper()
	await.Until(t, Patience, fmt.Sprintf("PUBLISHED(%d)", id), func() bool { return l.State().Published >= id || len(l.Problems()) > 0 })
	if all := l.Problems(); len(all) > 0 {
		t.Fatalf("PUBLISHED(%d) was awaited, and there is a problem: %v", id, all)
	}
}

// AwaitProblem waits until a problem whose message contains `text` is recorded.
func (l *Log) AwaitProblem(t testing.TB, text string) {
	t.Helper()
	await.Until(t, Patience, fmt.Sprintf("a problem with %q", text),
		func() bool { return strings.Contains(l.State().Problem.GetMessage(), text) },
		func() string { return fmt.Sprint(l.Problems()) })
}

// CheckOnce fails unless a reader of committed records sees each of the values exactly once, and in order within each partition. A
// confirmed commit may become visible a little later.
func CheckOnce(t testing.TB, servers string, want []string, topics ...string) {
	t.Helper()
	checkOnce(t, servers, [][]string{want}, topics...)
}

// checkOnce is like CheckOnce for several sinks. It checks the order separately for each sink.
func checkOnce(t testing.TB, servers string, want [][]string, topics ...string) {
	t.Helper()
	var lost, twice, disorder []string
	for deadline := time.Now().Add(Patience); ; {
		lost, twice, disorder = compare(t, servers, want, topics...)
		if len(lost) == 0 || len(twice) > 0 || time.Now().After(deadline) {
			break
		}
	}
	if len(lost)+len(twice)+len(disorder) > 0 {
		t.Errorf("of %d records %d are lost %q, %d are visible twice %q, %d are out of order %q",
			len(slices.Concat(want...)), len(lost), some(lost), len(twice), some(twice), len(disorder), some(disorder))
	}
}

// `some` returns the first three values.
func some(all []string) []string { return all[:min(3, len(all))] }

func compare(t testing.TB, servers string, want [][]string, topics ...string) (lost, twice, disorder []string) {
	t.Helper()
	type place struct{ sink, at int }
	places := map[string]place{}
	for s, values := range want {
		for i, v := range values {
			places[v] = place{s, i}
		}
	}
	seen := map[string]int{}
	read := Committed(t, servers, topics...)
	for _, records := range read {
		last := make([]int, len(want))
		for _, r := range records {
			v := strings.TrimRight(string(r.Value), " ")
			p, ok := places[v]
			if !ok {
				t.Errorf("nobody put out %q", v)
				continue
			}
			seen[v]++
			if seen[v] == 2 {
				twice = append(twice, v)
			}
			if p.at < last[p.sink] {
				disorder = append(disorder, v)
			}
			last[p.sink] = max(last[p.sink], p.at)
		}
	}
	for _, v := range slices.Concat(want...) {
		if seen[v] == 0 {
			lost = append(lost, v)
		}
	}
	slices.Sort(twice)
	return lost, twice, disorder
}
