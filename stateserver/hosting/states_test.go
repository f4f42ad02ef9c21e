package hosting

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestSweep_ForgetsTheSubtasksOfEndedJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(emptyNode{}, "incarnation", nil, nil, nil, slog.New(slog.DiscardHandler))
		h, _ := stubState(t)
		h.subtask = 1
		ended, opening := m.slot(1), m.lockSlot(2)
		defer opening.mu.Unlock()
		ended.h = h
		go m.Sweep(t.Context())
		time.Sleep(sweepEvery) // advances the fake clock of synctest to the first sweep
		synctest.Wait()
		if len(m.bySubtask) != 1 || m.slot(2) != opening {
			t.Errorf("the slots are %v, want only the one whose state is being opened", m.bySubtask)
		}
		if !ended.isForgotten {
			t.Error("an attempt that has just found the old slot could still open a state in it")
		}
	})
}
