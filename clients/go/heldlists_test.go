package holdfast_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// A list of flat structs holds its newest elements in memory until the next flush.

type note struct {
	Offset int64
	Text   string
	Marks  []int64
}

// noteOf returns the note of a record, and what JSON makes of it. Some notes cannot be held.
func noteOf(offset int64) (added, stored note) {
	added = note{Offset: offset, Text: "<plain>"}
	stored = added
	switch offset % 41 {
	case 3:
		added.Text, stored.Text = "\uFFFD", "\uFFFD"
	case 17:
		added.Marks, stored.Marks = []int64{offset}, []int64{offset}
	}
	return added, stored
}

// notesAt returns a key's list after the record with the given offset, if the key has the offsets that are congruent to it.
func notesAt(offset, keys int64) (list []note) {
	for o := offset % keys; o <= offset; o += keys {
		_, stored := noteOf(o)
		list = append(list, stored)
		switch {
		case o%29 == 0:
			list = nil
		case o%31 == 0:
			list = list[len(list)/2:]
		case o%37 == 0:
			list = append(list, stored, stored)
		}
	}
	return list
}

const noteKeys = 5

// notebook makes the changes of notesAt in state, and fails if it reads another list.
type notebook struct {
	t    *testing.T
	list *holdfast.ListState[note]
}

func (n *notebook) Open(ctx holdfast.RuntimeContext) (err error) {
	n.list, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[note]{Name: "notes"})
	return err
}

func (n *notebook) Map(v visit) (string, error) {
	added, _ := noteOf(v.offset)
	err := n.list.Add(added)
	switch {
	case v.offset%29 == 0:
		err = errors.Join(err, n.list.Clear())
	case v.offset%31 == 0:
		list, getErr := n.list.Get()
		err = errors.Join(err, getErr, n.list.Update(list[len(list)/2:]))
	case v.offset%37 == 0:
		err = errors.Join(err, n.list.AddAll(added, added))
	}
	clear(added.Marks)
	if err != nil || v.offset%7 != 0 {
		return "", err
	}
	got, err := n.list.Get()
	if want := notesAt(v.offset, noteKeys); err == nil && !reflect.DeepEqual(got, want) {
		n.t.Errorf("after offset %d the list is %v, want %v", v.offset, got, want)
	}
	clear(got)
	return "", err
}

func compareNotes(t *testing.T, what string, v faketest.Version) {
	want := map[string][]note{}
	for _, p := range v.Positions {
		for last := max(p.GetNextOffset()-noteKeys, 0); last < p.GetNextOffset(); last++ {
			if list := notesAt(last, noteKeys); len(list) > 0 {
				want[fmt.Sprintf("1/%d/%d", p.GetPartition(), last%noteKeys)] = list
			}
		}
	}
	got := map[string][]note{}
	for key, stored := range v.State {
		for rest := []byte(stored); len(rest) > 0; {
			e, next, err := statevalue.NextElement(rest, false)
			require.NoError(t, err)
			var n note
			require.NoError(t, json.Unmarshal(e.Value, &n))
			got[key], rest = append(got[key], n), next
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s has %v, want %v", what, got, want)
	}
}

func TestHeldLists_EveryCheckpointIsTheFoldOfItsPositions(t *testing.T) {
	for seed, workingCopy := range []int{4 << 10, 64 << 10, 64 << 20} {
		t.Run(fmt.Sprint(workingCopy), func(t *testing.T) {
			t.Parallel()
			c := newChaos(t, uint64(seed), faketest.Faults{Lose: 0.01, LoseAnswer: 0.01, FenceOwn: 0.005, HoldAck: 0.4, Abort: 0.1, Reassign: 0.004})
			finishChaos(t, c, 2*time.Minute, func(ctx context.Context, c *faketest.Cluster, out *syncBuffer) error {
				env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
				env.SetWorkingCopySize(workingCopy)
				env.EnableCheckpointing(time.Second)
				visits := holdfast.FromSource(env, "source", datagen.NewSource(chaosOptions), func(r holdfast.Record) (visit, error) {
					return visit{key: fmt.Sprintf("%d/%d", r.Partition, r.Offset%noteKeys), offset: r.Offset}, nil
				})
				holdfast.Map(holdfast.KeyBy(visits, func(v visit) string { return v.key }), "notes", &notebook{t: t}).PrintTo(out)
				return env.Execute(ctx, "notes")
			}, compareNotes)
		})
	}
}

// tickList adds each tick to a list, and calls `then`.
type tickList struct {
	list *holdfast.ListState[tick]
	then func(v tick, list *holdfast.ListState[tick]) error
}

func (l *tickList) Open(ctx holdfast.RuntimeContext) (err error) {
	l.list, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[tick]{Name: "ticks"})
	return err
}

func (l *tickList) Map(v tick) (string, error) {
	if v.ID == 0 { // a list that is never read is not held
		_, err := l.list.Get()
		return "", err
	}
	if err := l.list.Add(v); err != nil {
		return "", err
	}
	return "", l.then(v, l.list)
}

func startTickList(t *testing.T, flushDelay time.Duration, then func(tick, *holdfast.ListState[tick]) error) *heldJoin {
	j := &heldJoin{}
	j.graph = startGraph(t, 1, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		env.SetFlushMaxDelay(flushDelay)
		all := holdfast.FromSource(env, "left", datagen.NewSource(datagen.Options{}), func(holdfast.Record) (tick, error) { return tick{}, nil })
		listed := holdfast.Map(holdfast.KeyBy(all, keyOfTick), "list", &tickList{then: then})
		holdfast.Filter(listed, "shown", holdfast.FilterFunc[string](func(string) (bool, error) { return false, nil })).PrintTo(&g.out)
	})
	j.s = j.assign("list", edgeTo(leftEdge, "left", "list", 0, hash), nil)
	j.send(leftEdge, tick{})
	return j
}

func keepTicks(tick, *holdfast.ListState[tick]) error { return nil }

func TestHeldLists_ReachTheNodeWithoutACheckpoint(t *testing.T) {
	j := startTickList(t, time.Millisecond, keepTicks)
	j.send(leftEdge, tick{ID: 1})
	if j.wasFlushed(1) {
		return
	}
	if ops := faketest.Ops(j.s.Next().GetFlush()); len(ops) != 1 || !strings.Contains(ops[0].Value, `"ID":1,`) {
		t.Errorf("flushed %v, want the element", ops)
	}
}

func TestHeldLists_AnElementThatCannotBeStoredFailsItsRecord(t *testing.T) {
	var failure error
	j := startTickList(t, time.Hour, func(_ tick, list *holdfast.ListState[tick]) error {
		failure = list.Add(tick{Share: math.NaN()})
		return nil
	})
	j.send(leftEdge, tick{ID: 1})
	j.cut()
	if failure == nil || !strings.Contains(failure.Error(), "NaN") || !j.wasFlushed(1) {
		t.Errorf("Add returned %v and the flush has %q, want an error about NaN, and the element before", failure, j.flushed)
	}
}

// What an element costs that is added, read and cleared between two flushes.
func TestInstructions_HeldListElement(t *testing.T) {
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		measure, added := meteredPair(m), 0
		j := startTickList(t, time.Hour, func(v tick, list *holdfast.ListState[tick]) error {
			_, err := measure(v, v)
			added++
			if err != nil || added%8 != 0 {
				return err
			}
			_, err = list.Get()
			return errors.Join(err, list.Clear())
		})
		for range 8 {
			j.send(leftEdge, slices.Repeat([]tick{{ID: 1}}, 2*fewRecords)...)
		}
	})
}
