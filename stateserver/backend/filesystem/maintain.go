package filesystem

import "time"

const (
	// maintainCost is the amount of work that one call of Maintain does before it returns, in the units of table.cost.
	maintainCost = 1 << 14
	// longestRest is the maximum pause between two rounds of removing expired entries.
	longestRest = 6 * time.Hour
)

// `round` is a periodic pass over the tables, so that a state frees its memory even if it receives no batches.
type round struct {
	state, group int // the next table
	dueMs        int64
	// `busy` is set if a batch has arrived since the last step.
	busy bool
}

// Maintain implements [backend.Maintainer]. A round starts a quarter of the shortest TTL after the end of the previous one.
func (s *state) Maintain(nowMs int64) (more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.round
	idle := !r.busy
	r.busy = false
	if s.err != nil || s.era.held || nowMs < r.dueMs {
		return false
	}
	s.nowMs = nowMs
	for cost := int64(0); cost < maintainCost && r.state < len(s.states); {
		groups := s.states[r.state].groups
		if s.cfg.States[r.state].TTLMs == 0 || r.group == len(groups) {
			r.state, r.group = r.state+1, 0
			continue
		}
		if t := groups[r.group]; t != nil {
			cost += t.cost()
			s.cleanTable(r.state, r.group)
			t.shrink(&s.era)
		}
		r.group++
	}
	_ = s.tellSize() // the owner checks the budget itself
	if r.state < len(s.states) {
		return idle
	}
	*r = round{dueMs: nowMs + s.restMs()}
	return false
}

func (s *state) restMs() int64 {
	rest := longestRest.Milliseconds()
	for _, c := range s.cfg.States {
		if c.TTLMs > 0 {
			rest = min(rest, c.TTLMs/4)
		}
	}
	return rest
}
