package sqljob

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgsource"
)

const tidyEvery = 4 * time.Second

type visitedSlot struct {
	connector.Slot
	at time.Time
}

// Slot returns the replication slot of a served job, if this node has lately visited it.
func (s *Service) Slot(job string) (connector.Slot, bool) {
	known, _ := s.slots.Load(job)
	visited, _ := known.(visitedSlot)
	return visited.Slot, time.Since(visited.at) < 3*tidyEvery
}

// tidy visits the slot of a served job, and removes what earlier jobs and dropped views have left. The next call tries again after an error.
func (v *supervisor) tidy(ctx context.Context, registry *postgres.Registry) {
	if !v.plan.serves() || v.findings.Rival != nil || time.Since(v.tidiedAt) < tidyEvery {
		return
	}
	v.tidiedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, visitLimit)
	defer cancel()
	v.visitSlot(ctx, registry)
	_ = registry.ReturnIdentities(ctx, inputsOf(v.plan))
	strays, _ := registry.Strays(ctx)
	for _, s := range strays {
		if !s.Active {
			_ = registry.DropSlot(ctx, s.Name)
		}
	}
}

func (v *supervisor) visitSlot(ctx context.Context, registry *postgres.Registry) {
	spec, err := sourceSpec(v.node, v.name, v.plan.plan.Operators[0])
	if err != nil {
		return
	}
	if slot, err := pgsource.SlotOver(ctx, registry.Conn(), spec, v.node.Connectors().Env); err == nil {
		v.service.slots.Store(v.name, visitedSlot{slot, time.Now()})
	}
}
