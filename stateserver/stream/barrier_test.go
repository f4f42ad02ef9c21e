package stream

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// Rule T7a: a cut right after a restore must not say that no time has reached the operators.
func TestCutMark_BeforeTheFirstWatermarkIsPassedOn(t *testing.T) {
	at := &watermark.Mark{Time: 2000}
	restored := func(passed int64) *heldTime {
		var x session
		var f facts
		f.assign = &holdfastv1.Assign{EventTime: true}
		f.time = coordinator.RestoredTime{Watermark: at.Time, DataTime: at.Time, PassedWatermark: passed, PassedDataTime: passed}
		x.beginTime(f)
		return x.hold.time
	}
	if got := restored(2000).cutMark(at); got != nil {
		t.Errorf("no timer was due at the snapshot, but the cut has passed on only %d", got.Time)
	}
	due := restored(1000)
	if got := due.cutMark(at); got == nil || *got != (watermark.Mark{Time: 1000}) {
		t.Errorf("timers after 1000 are still due, but the cut has passed on %+v", got)
	}
	due.forward(*at)
	if got := due.cutMark(at); got != nil {
		t.Errorf("the timers have fired, but the cut has passed on only %d", got.Time)
	}
}

func TestBarrierTimes_WhatThisHostSaw(t *testing.T) {
	trigger := time.UnixMilli(1_000_000)
	at := func(ms int) time.Time { return trigger.Add(time.Duration(ms) * time.Millisecond) }
	var b barrier
	if got := b.times(0, at(0)); got != nil {
		t.Fatalf("no barrier was sent: %v", got)
	}
	b.send(7, trigger.UnixMilli(), time.Time{}, at(5))
	b.pass(6, at(6), nil, nil, nil, nil) // late, of an older checkpoint
	b.pass(7, at(25), nil, nil, nil, nil)
	b.pass(7, at(29), nil, nil, nil, nil) // the first counts
	if got := b.times(7, at(125)); got.GetStartDelayUs() != 5_000 || got.GetSyncUs() != 20_000 || got.GetAsyncUs() != 100_000 {
		t.Fatalf("times: %v", got)
	}
	if got := b.times(6, at(125)); got != nil {
		t.Fatalf("of a checkpoint whose barrier another host sent: %v", got)
	}
	b.send(7, trigger.UnixMilli(), at(5), at(65))
	if got := b.times(7, at(125)); got.GetStartDelayUs() != 5_000 || got.GetAlignmentUs() != 60_000 {
		t.Fatalf("times behind an edge: %v", got)
	}
	b.send(8, at(200).UnixMilli(), time.Time{}, at(190)) // the leader's clock is ahead
	if got := b.times(8, at(300)); got.GetStartDelayUs() != 0 || got.SyncUs != nil || got.AsyncUs != nil {
		t.Fatalf("without BarrierPassed: %v", got)
	}
}
