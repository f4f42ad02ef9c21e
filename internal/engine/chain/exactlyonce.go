package chain

import "reflect"

// exactlyOnceIntervalMs is the checkpoint interval of an exactly-once job that sets none. Output appears with each checkpoint.
const exactlyOnceIntervalMs = 1000

// ApplyExactlyOnce changes the defaults of an exactly-once job, and does nothing in other jobs. Call it when the graph is complete,
// so that the order of the program's calls does not matter.
func (g *Graph) ApplyExactlyOnce() {
	if g.ExactlyOnce && g.Checkpoint.GetIntervalMs() == 0 {
		g.Checkpoint.IntervalMs = exactlyOnceIntervalMs
	}
	for _, n := range g.Nodes {
		if n.Source != nil {
			n.Source.Connector = forJob(g, n.Source.Connector)
		}
		if n.Sink != nil {
			n.Sink.Connector = forJob(g, n.Sink.Connector)
		}
	}
}

// forJob returns a source or a sink with the defaults of this job. The connector may be nil.
func forJob[C any](g *Graph, connector C) C {
	c, ok := any(connector).(interface{ ForExactlyOnce() C })
	if !g.ExactlyOnce || !ok || IsNilValue(connector) {
		return connector
	}
	changed := c.ForExactlyOnce()
	if reflect.TypeOf(changed) != reflect.TypeOf(connector) {
		return connector // the method belongs to an embedded connector, so its result lacks the user's type
	}
	return changed
}
