package budget

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
)

const mib = 1 << 20

func stopped(b *Budget) (jobs []string) {
	for _, e := range b.Excesses() {
		jobs = append(jobs, e.Job)
	}
	return jobs
}

func TestBudget_TheLargestJobStopsWhoeverGrows(t *testing.T) {
	b := New("n1", 100*mib)
	state, records, small := b.Open("large", State), b.Open("large", Exchange), b.Open("small", State)
	state.Set(85 * mib)
	records.Set(5 * mib)
	small.Set(10 * mib)
	if got := stopped(b); got != nil || !b.Tight() {
		t.Fatalf("at the limit: stopped %v, tight %v", got, b.Tight())
	}
	small.Set(11 * mib)
	e, _ := errors.AsType[*Excess](records.Err())
	if e == nil || *e != (Excess{Job: "large", Node: "n1", Use: State, Bytes: 90 * mib, Limit: 100 * mib}) || state.Err() == nil || small.Err() != nil {
		t.Fatalf("the large job is told %+v, the small one %v", e, small.Err())
	}
	small.Set(60 * mib) // the large one has not let go yet
	if got := stopped(b); fmt.Sprint(got) != "[large]" {
		t.Errorf("stopped %v", got)
	}
	state.Close()
	records.Close()
	if next := b.Open("large", State); next.Err() != nil || b.Needed() != 60*mib {
		t.Errorf("the next attempt is told %v, and %d bytes are needed", next.Err(), b.Needed())
	}
}

func TestBudget_WhatASuspendedJobKeepsLeavesRoomForOthers(t *testing.T) {
	b := New("n1", 100*mib)
	large, small := b.OpenKept("large", LogState), b.OpenKept("small", LogState)
	small.Set(5 * mib)
	large.Set(96 * mib)
	large.SetRunning(false)
	small.Set(15 * mib)
	if got := stopped(b); fmt.Sprint(got) != "[large]" {
		t.Fatalf("stopped %v", got)
	}
	small.Set(17 * mib)
	if got := stopped(b); fmt.Sprint(got) != "[small]" {
		t.Fatalf("stopped %v", got)
	}
	large.SetRunning(true)
	if large.Err() != nil {
		t.Errorf("a job that was resumed is told %v before it has grown", large.Err())
	}
}

func TestBudget_ASuspendedJobThatHasOvershotStopsNoSmallOne(t *testing.T) {
	b := New("n1", 100*mib)
	large, small := b.OpenKept("large", LogState), b.OpenKept("small", LogState)
	large.Set(120 * mib)
	b.Open("", BackendCache).Set(37 * mib)
	small.Set(12 * mib)
	if got := stopped(b); fmt.Sprint(got) != "[large]" {
		t.Errorf("stopped %v", got)
	}
}

// However many jobs grow without end and keep what they have, they stay within five quarters of the budget and a step each.
func TestBudget_GrowingJobsAreBounded(t *testing.T) {
	const jobs, step = 30, 256 << 10
	for seed := range uint64(10) {
		r, b := rand.New(rand.NewPCG(seed, 0)), New("n1", 100*mib)
		var accounts []*Account
		for i := range jobs {
			accounts = append(accounts, []func(string, Use) *Account{b.Open, b.OpenKept}[r.IntN(2)](fmt.Sprint(i), State))
		}
		for range 10_000 {
			switch a := accounts[r.IntN(1+r.IntN(jobs))]; {
			case a.Err() == nil:
				a.Set(a.needed.Load() + r.Int64N(step))
			case !a.kept:
				a.Close()
			}
		}
		if got := b.Needed(); got < 100*mib || got > 125*mib+jobs*step {
			t.Errorf("seed %d: the jobs need %d MiB", seed, got/mib)
		}
	}
}

func TestBudget_CachesShrinkAndStopNobody(t *testing.T) {
	b := New("n1", 100*mib)
	first, second, state := b.Open("a", WorkingCopies), b.Open("b", WorkingCopies), b.Open("c", State)
	fill := func(a *Account) int64 {
		room := a.Room(128 * mib)
		a.Set(room)
		return room
	}
	if got := fill(first); got != 25*mib {
		t.Errorf("one cache has %d bytes", got)
	}
	if got, other := fill(second), fill(first); got != 25*mib/2 || other != got {
		t.Errorf("two caches have %d and %d bytes", got, other)
	}
	state.Set(100 * mib)
	if got := fill(first); got != leastRoom || stopped(b) != nil {
		t.Errorf("beside a full budget a cache has %d bytes", got)
	}
	first.Set(2 * mib) // more than it can drop
	if got := stopped(b); fmt.Sprint(got) != "[c]" {
		t.Errorf("stopped %v", got)
	}
	if got := second.Room(1024); got != 1024 {
		t.Errorf("a cache that wants 1024 bytes gets %d", got)
	}
}
