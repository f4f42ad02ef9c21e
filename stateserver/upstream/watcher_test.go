package upstream

import (
	"context"
	"log/slog"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

type namedNode struct{ Node }

func (namedNode) ClusterID() string { return "test" }

type withoutSlot struct {
	connector.Source
	connector.SlotHolder
}

func (withoutSlot) Slot(context.Context, connector.Spec, *connector.Env) (connector.Slot, error) {
	return connector.Slot{Name: "slot"}, connector.ErrNoSlot
}

func TestWatcher_MissesASlotOnlyWhileItsJobIsIdle(t *testing.T) {
	w := NewWatcher(namedNode{}, nil, &connector.Table{Sources: map[string]connector.Source{"db": withoutSlot{}}}, slog.New(slog.DiscardHandler))
	for step, idle := range []bool{false, true, false} {
		sources := []*holdfastv1.Operator{{Uid: "source", Source: &holdfastv1.SourceSpec{Connector: "db"}}}
		for _, h := range w.due([]coordinator.SlotHolder{{JobID: "1", JobName: "copy", Sources: sources, Idle: idle}}) {
			w.visit(t.Context(), h)
		}
		if slots := w.SlotsOf("copy"); (len(slots) == 1 && slots[0].Problem != "") != idle {
			t.Errorf("step %d: it is %t that the job is idle, and its slots are %v", step, idle, slots)
		}
	}
}
