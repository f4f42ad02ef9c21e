package runner_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// concatenating is a program whose windows join their values with commas. It sends references wherever it may, and fails the test if one
// comes back in another round. It does not add the value "stored", and a result with the value "bad" fails.
type concatenating struct {
	*program
	mu sync.Mutex
	// local is set if the step "pass" may send references. held are the values of the current round.
	local bool
	round uint64
	held  []string
	// added counts the values that were added to accumulators, and stored those that the node has asked for to store them.
	added, stored int
}

const withAccumulators = `accumulator_type: "string" accumulator_kind: "aggregate"`

// newConcatenating makes the program. source has the name of the job and a source with keys.
func newConcatenating(t *testing.T, source, window string) *concatenating {
	c := &concatenating{}
	c.program = newProgram(t, source+`steps { uid: "pass" inputs { step: 0 } function {} }
		steps { uid: "windows" inputs { step: 1 partitioning: PARTITIONING_BY_KEY } window { aggregate_kind: "values" `+window+` } }
		steps { uid: "show" inputs { step: 2 } function {} } steps { uid: "print" inputs { step: 3 } function { sink: true } }`,
		functions{"pass": c.pass, "show": c.show})
	c.raw = c.onCall
	c.set("restart-strategy.type", "none")
	return c
}

func (c *concatenating) onCall(uid string, call *simplev1.Call) []*simplev1.Answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call.Round != 0 && call.Round != c.round {
		c.round, c.held = call.Round, nil
	}
	if uid == "pass" && call.Open != nil {
		c.local = slices.Contains(call.Open.LocalOutputs, 0)
	}
	if uid != "windows" || call.Records == nil {
		return nil
	}
	values := cells(call.Records.Values)
	if call.Keys == nil {
		column := &simplev1.Column{}
		for _, v := range values {
			add(column, []byte(c.resolve(string(v))))
		}
		c.stored += len(values)
		return []*simplev1.Answer{{Outputs: []*simplev1.Output{{Records: &simplev1.Records{Count: call.Records.Count, Values: column}}}}}
	}
	sums, failed := cells(call.States[0]), map[uint32]bool{}
	for row, first := range call.KeyIndexes {
		value := c.resolve(string(values[row]))
		for key := first; key < first+call.KeySpans[row]; key++ {
			sums[key], failed[key] = append(sums[key], value+","...), failed[key] || value == "stored" || value == "bad"
		}
		c.added++
	}
	changes := &simplev1.Changes{Values: &simplev1.Column{}}
	for key, sum := range sums {
		changes.KeyIndexes = append(changes.KeyIndexes, uint32(key))
		if failed[uint32(key)] {
			sum = nil
		}
		add(changes.Values, sum)
	}
	return []*simplev1.Answer{{Changes: []*simplev1.Changes{changes}}}
}

func (c *concatenating) resolve(value string) string {
	var round uint64
	var index int
	if n, _ := fmt.Sscanf(value, "@%d/%d", &round, &index); n < 2 {
		return value
	}
	if round != c.round {
		c.t.Errorf("the reference %s has come back in round %d", value, c.round)
		return value
	}
	return c.held[index]
}

func (c *concatenating) pass(r *record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	value := string(r.value)
	if c.local {
		c.held, value = append(c.held, value), fmt.Sprintf("@%d/%d", c.round, len(c.held))
	}
	r.emit(0, r.key, value)
	return nil
}

// show prints the values of a window in a fixed order, and those of a count window as they came.
func (c *concatenating) show(r *record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []string
	if rights := cells(r.Records.Rights); rights != nil && rights[r.index] != nil {
		all = strings.Split(strings.TrimSuffix(string(rights[r.index]), ","), ",")
	}
	for _, value := range elements(r.value) {
		all = append(all, c.resolve(value))
	}
	if slices.Contains(all, "bad") {
		return errBad
	}
	if c.plan.Steps[2].GetWindow().Assigner.Count == 0 {
		slices.Sort(all)
	}
	r.emit(0, nil, fmt.Sprintf("%s %d-%d %s", r.key, r.Records.WindowStarts[r.index], r.Records.WindowEnds[r.index], strings.Join(all, ",")))
	return nil
}

// TestAccumulators_GiveWhatStoredValuesGive has records out of order. Those of key 0 include some that cannot be added, and some that fail.
func TestAccumulators_GiveWhatStoredValuesGive(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	const hour = 3_600_000
	for i, window := range []string{
		`assigner { size_ms: 90 slide_ms: 20 offset_ms: 7 }`, `assigner { size_ms: 60 slide_ms: 30 } allowed_lateness_ms: 1000`,
		fmt.Sprintf(`assigner { size_ms: %d slide_ms: %d time_zone: "Europe/Berlin" }`, 72*hour, 24*hour),
		`assigner { count: 7 }`, `assigner { count: 1 }`, `assigner { count: 9 count_slide: 4 }`, `assigner { count: 3 count_slide: 1 }`,
	} {
		random, step, bound := rand.New(rand.NewPCG(uint64(i), 0)), int64(1), int64(50)
		odd := []string{"stored", "bad"}
		if strings.Contains(window, "zone") {
			step, bound = 4*hour, 50*4*hour
		} else if strings.Contains(window, "lateness") {
			bound = 1
			odd[1] = "stored" // whether a window has a result before its bad value depends on when watermarks come
		}
		var records []given
		for n := range int64(600) {
			g := given{strconv.Itoa(random.IntN(3)), strconv.Itoa(int(n)), 1_700_000_000_000 + step*(n-random.Int64N(50))}
			if g.key == "0" && n > 100 && random.IntN(20) == 0 {
				g.value = odd[random.IntN(2)]
			}
			records = append(records, g)
		}
		run := func(name, window string) *concatenating {
			p := newConcatenating(t, fmt.Sprintf(`job_name: "%s-%d" steps { given_source { watermarks { out_of_orderness_ms: %d never_quiet: true } } }`, name, i, bound), window)
			p.give(0, records...).set("execution.record-errors.action", "skip", "execution.record-errors.tolerable-share", "1").finish(c)
			return p
		}
		plain, accumulated := run("values", window), run("accumulators", window+" "+withAccumulators)
		if len(plain.lines("print")) < 40 || plain.local {
			t.Errorf("%s: with stored values there are %d results, and references are allowed: %t", window, len(plain.lines("print")), plain.local)
		}
		if !accumulated.local || accumulated.added == 0 || accumulated.stored == 0 {
			t.Errorf("%s: references are allowed: %t, %d values were added and %d stored", window, accumulated.local, accumulated.added, accumulated.stored)
		}
		got, want := accumulated.lines("print"), plain.lines("print")
		if strings.Contains(window, "lateness") {
			got, want = lastRevisions(got), lastRevisions(want)
		}
		same(t, got, want...)
	}
}

// lastRevisions returns the line with the most values for each key and window.
func lastRevisions(lines []string) []string {
	last := map[string]string{}
	for _, line := range lines {
		if window := line[:strings.LastIndexByte(line, ' ')]; len(line) > len(last[window]) {
			last[window] = line
		}
	}
	return slices.Collect(maps.Values(last))
}

func TestAccumulators_TakeOverStoredValues(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	write := func(key string, values ...string) {
		for _, v := range values {
			b.write(&kgo.Record{Topic: "in", Key: []byte(key), Value: []byte(v), Timestamp: time.UnixMilli(1000)})
		}
	}
	start := func(release, window string) *concatenating {
		p := newConcatenating(t, b.plan(`job_name: "upgrade" release: "`+release+`"
			steps { uid: "in" kafka_source { topics: "in" BROKER start { mode: "earliest-offset" } with_keys: true } }`), `assigner { count: 3 } `+window)
		p.set(interval, "50 ms").start(c.Addresses()...)
		return p
	}
	write("k", "a", "b", "c", "d", "e")
	same(t, start("old", "").await("print", 1), "k 1000-1001 a,b,c")
	p := start("new", withAccumulators)
	harness.Until(t, "the new version runs", func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.local {
			return errors.New("its functions are not open")
		}
		return nil
	})
	write("k", "f")
	same(t, p.await("print", 1), "k 1000-1001 d,e,f")
	write("k", "g", "h", "i")
	same(t, p.await("print", 2), "k 1000-1001 d,e,f", "k 1000-1001 g,h,i")
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stored != 0 {
		t.Errorf("%d values were stored after the old window had closed", p.stored)
	}
}

func TestLocalOutputs_AreThoseThatOnlyComeBack(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	p := newProgram(t, `job_name: "local" steps { given_source {} } steps { uid: "first" inputs { step: 0 } function {} }
		steps { inputs { step: 1 output: 0 } function {} }
		steps { inputs { step: 1 output: 1 partitioning: PARTITIONING_BY_KEY } function {} }
		steps { inputs { step: 1 output: 2 partitioning: PARTITIONING_BY_KEY } parallelism: 2 function {} }
		steps { inputs { step: 1 output: 3 } function { sink: true } }
		steps { inputs { step: 1 output: 4 } function {} } steps { inputs { step: 1 output: 4 } new_chain: true function {} }
		steps { inputs { step: 1 output: 5 partitioning: PARTITIONING_BY_KEY } window { assigner { count: 2 } `+withAccumulators+` } }
		steps { inputs { step: 8 } function { sink: true } }
		steps { inputs { step: 1 output: 6 partitioning: PARTITIONING_BY_KEY } window { assigner { size_ms: 2 } `+withAccumulators+` } }
		steps { inputs { step: 10 output: 1 } function {} }`, nil).give(0, given{key: "k"})
	var local []uint32
	chains := map[uint64]bool{}
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if uid == "first" && call.Open != nil {
			p.with(func() { local = call.Open.LocalOutputs })
		}
		if call.Open != nil && call.Open.Parallelism == 2 {
			p.with(func() { chains[call.Open.Chain] = true })
		}
		return nil
	}
	p.finish(c).with(func() {
		if !slices.Equal(local, []uint32{0, 1}) {
			t.Errorf("the local outputs are %v, want 0 and 1", local)
		}
		if len(chains) != 2 {
			t.Errorf("two subtasks have the chains %v, want two different ones", chains)
		}
	})
}
