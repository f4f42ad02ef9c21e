package runner_test

import (
	"testing"
)

func TestCheckpoints_AJobThatNeedsThemGetsThem(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in", "out"})
	b.words("in", 2, 2)
	const source = `steps { kafka_source { topics: "in" BROKER BOUNDED } }`
	for _, plan := range []string{
		`job_name: "sink"` + source + `steps { inputs { step: 0 } kafka_sink { topics: "out" BROKER guarantee: "at-least-once" } }`,
		`job_name: "state"` + source + `steps { inputs { step: 0 } function { sink: true
			operator_states { name: "rules" kind: STATE_KIND_BROADCAST type: "string" map_key_type: "string" } } }`,
	} {
		newProgram(t, b.plan(plan), nil).set("pipeline.flink-semantics", "true").finish(c)
	}
	same(t, values(b.read("out", 2)), "w0", "w1")
}
