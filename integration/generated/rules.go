package generated

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/integration/generated/reference"
)

// Check returns why a case has no single right outcome, or nil. The generator and the shrinker keep only cases that pass.
func Check(c job.Case) error {
	in, err := inspect(c)
	if err != nil {
		return err
	}
	streams := map[string]stream{}
	for _, n := range c.Job.Nodes {
		if streams[n.ID], err = in.checkNode(n, streams); err != nil {
			return fmt.Errorf("%s: %w", n.ID, err)
		}
	}
	for i, round := range c.Rounds {
		if err := errors.Join(in.checkRound(i, round), in.checkEnding(i, round)); err != nil {
			return fmt.Errorf("round %d: %w", i, err)
		}
	}
	_, err = reference.Run(c)
	return errors.Join(err, in.checkBare())
}

// stream says what is certain about the items of a node, whatever the pace and the parallelism.
type stream struct {
	// ordered: the items of each key come in one order.
	ordered bool
	// timed: their timestamps, and the watermarks between them, are certain.
	timed bool
	// alone: each item is all that its unit (a record, a window's result, a pair) has caused so far. If a function fails on such an
	// item, it does not matter how much of the path is in one chain and is undone with it.
	alone bool
	// delayed: a window before it keeps results open for its lateness.
	delayed bool
	// lagging: its data time lags, because of lateness or sessions before it.
	lagging bool
	// requested: it can have early results or results within a lateness, which an implicit hold lets pass.
	requested bool
	// held: a hold before it makes the timers of functions wait for data time.
	held bool
}

// inspection is what the rules need to know of a whole case.
type inspection struct {
	job.Case
	readers map[string]int
	// tables has the kind of join for each source of rows, and for each map between such a source and its join.
	tables map[string]job.Kind
	// scattered sources have a key in several partitions.
	scattered map[string]bool
	// stragglers reports whether any record is behind the watermark of its partition.
	stragglers bool
	// newcomers reports whether any partition has its first record after the first round.
	newcomers bool
	// changing has the sources of rows that have some after the first round.
	changing map[string]bool
}

func inspect(c job.Case) (*inspection, error) {
	in := &inspection{Case: c, readers: map[string]int{}, tables: tablesOf(c.Job), scattered: map[string]bool{}, changing: map[string]bool{}}
	for _, n := range c.Job.Nodes {
		for _, id := range n.In {
			in.readers[id]++
		}
	}
	if len(c.Rounds) == 0 || len(c.Job.Nodes) == 0 {
		return nil, errors.New("a case needs a node and a round")
	}
	if c.Job.Table && c.Job.Files || c.Job.Latest && !c.Job.Table || c.Job.Hasty && c.Job.Strict || c.Job.Padding > 0 && c.Job.Backend == "memory" {
		return nil, errors.New("its settings contradict each other")
	}
	type partition struct {
		source string
		index  int
	}
	newest, homes := map[partition]int64{}, map[[2]string]int{}
	timeMayLag := false
	for i, round := range c.Rounds {
		straggles := false
		// moves has the partitions whose time this round moves, and whether a tick was the last to move it.
		moves := map[partition]bool{}
		for _, r := range round.Records {
			source, p := c.Job.Node(r.Source), partition{r.Source, r.Partition}
			if source == nil || r.Partition >= source.Partitions {
				return nil, fmt.Errorf("there is no partition %s/%d", r.Source, r.Partition)
			}
			if home, known := homes[[2]string{r.Source, r.Key}]; known && r.Key != "" && home != r.Partition {
				in.scattered[r.Source] = true
			}
			homes[[2]string{r.Source, r.Key}] = r.Partition
			before, known := newest[p]
			in.newcomers = in.newcomers || !known && i > 0
			in.changing[r.Source] = in.changing[r.Source] || r.Key != "" && i > 0
			switch {
			case r.N == job.Tombstone && in.tables[r.Source] == "":
				return nil, errors.New("only tables have tombstones")
			case known && r.Time < before-source.Disorder:
				straggles = true
				if in.tables[r.Source] != "" || c.Job.Hasty {
					return nil, errors.New("rows and records of hasty sources must be in time")
				}
			case !known || r.Time >= before:
				newest[p], moves[p] = r.Time, r.Key == ""
			}
		}
		if straggles && (i == 0 || len(moves) > 0) {
			return nil, errors.New("whether a straggler is late is certain only in a round in which time stands still")
		}
		if straggles && timeMayLag {
			return nil, errors.New("a run that ends before data time has followed its records leaves that time behind, so a straggler may still count")
		}
		timeMayLag = timeMayLag || len(moves) > 0 && !c.Job.Strict && (round.Event == job.Stop || round.Event == job.Drain)
		in.stragglers = in.stragglers || straggles
		for _, byTick := range moves {
			if !byTick && len(c.Rounds) > 1 && slices.ContainsFunc(c.Job.Nodes, func(n job.Node) bool { return n.Fails > 0 }) {
				return nil, errors.New("a record that may fail must not be the one that moves time")
			}
		}
	}
	return in, nil
}

// joinsResults reports whether a node is a join with a table whose rows are the results of a window, or some of them.
func joinsResults(j job.Job, n job.Node) bool {
	return (n.Kind == job.AsOfJoin || n.Kind == job.TableJoin) && windowOfRows(j, n) != nil
}

// windowOfRows returns the window whose results are the rows of a join, or nil.
func windowOfRows(j job.Job, join job.Node) *job.Node {
	rows := j.Node(join.In[1])
	if rows != nil && rows.Kind == job.Filter {
		rows = j.Node(rows.In[0])
	}
	if rows == nil || rows.Kind != job.Window {
		return nil
	}
	return rows
}

// tableChanges reports whether a join with the newest row gets rows after the first round.
func (in *inspection) tableChanges(join job.Node) bool {
	rows := in.Job.Node(join.In[1])
	for rows.Kind != job.Source {
		rows = in.Job.Node(rows.In[0])
	}
	return in.changing[rows.ID]
}

func tablesOf(j job.Job) map[string]job.Kind {
	tables := map[string]job.Kind{}
	for _, n := range slices.Backward(j.Nodes) {
		if (n.Kind == job.TableJoin || n.Kind == job.AsOfJoin) && !joinsResults(j, n) {
			tables[n.In[1]] = n.Kind
		} else if tables[n.ID] != "" && len(n.In) > 0 {
			tables[n.In[0]] = tables[n.ID]
		}
	}
	return tables
}

func (in *inspection) checkNode(n job.Node, streams map[string]stream) (stream, error) {
	from := stream{ordered: !in.scattered[n.ID], timed: true, alone: true}
	for _, id := range n.In {
		s, known := streams[id]
		if !known {
			return from, fmt.Errorf("its input %s does not come before it", id)
		}
		from = stream{
			ordered: s.ordered && len(n.In) == 1, timed: s.timed && from.timed, alone: s.alone, delayed: s.delayed || from.delayed,
			lagging: s.lagging || from.lagging, requested: s.requested || from.requested, held: s.held || from.held,
		}
	}
	from.held = from.held || in.Job.Holds(n)
	return in.output(n, from), errors.Join(
		in.checkInput(n, from), in.checkFailures(n, from), in.checkRevisions(n, from), in.checkHolds(n, from))
}

// output returns what is certain about the items that a node emits.
func (in *inspection) output(n job.Node, from stream) stream {
	out := from
	switch n.Kind {
	case job.Split, job.Running, job.Lag:
		out.alone = false
	case job.Tally:
		out.alone = false
		out.timed = from.timed && from.ordered
	case job.Final, job.Async:
		out.alone = false
		out.ordered = from.ordered && !in.Job.MayBeProvisional(n.In[0]) // before version 13, provisional values wait in the subtask of their origin
	case job.Distinct:
		out = stream{ordered: true, timed: true}
	case job.Rekey, job.Rebalance:
		out.ordered = false
	case job.Union:
		out.alone = false
	case job.Timers, job.Timeout:
		// In strict time a timer for the past waits for the next watermark, which may come before or after that of another input.
		out = stream{timed: !in.stragglers}
	case job.Window:
		// Without a table the reference has each result that a straggler causes, but a window or a join after it takes only the last.
		out = stream{timed: n.Count == 0 && (in.Job.Table || n.Lateness == 0 || !in.stragglers), alone: n.Aggregate != "top"}
		out.ordered = n.Count == 0 && !in.stragglers
	case job.WindowJoin, job.IntervalJoin, job.TableJoin, job.AsOfJoin:
		out = stream{timed: from.timed && (n.Kind != job.IntervalJoin || !n.Left || !in.stragglers), alone: true}
	}
	out.delayed = from.delayed || n.Lateness > 0
	out.lagging = from.lagging || n.Lateness+n.Gap > 0
	out.requested = from.requested && n.Kind != job.Final || n.Lateness+n.Early > 0
	out.held = from.held
	out.alone = out.alone && !n.Observed && in.readers[n.ID] == 1
	return out
}

func (in *inspection) checkInput(n job.Node, from stream) error {
	switch {
	case !n.Observed && in.readers[n.ID] == 0:
		return errors.New("nobody reads it")
	case in.tables[n.ID] != "" && (n.Kind != job.Source && n.Kind != job.Map || n.By != 0 || n.Observed || in.readers[n.ID] > 1 || !from.ordered):
		return errors.New("rows go from their source to one join, each key in its order")
	case n.Timed() && !from.timed:
		return errors.New("the timestamps of its input are not certain")
	case n.Kind == job.Timeout && (in.Job.Strict || in.stragglers || !from.ordered):
		return errors.New("only in default time do records wait for timers, and only those that are in order and in time")
	case n.Kind == job.Distinct && in.stragglers:
		return errors.New("the reference has no rule for stragglers at a distinct")
	case n.Aggregate == "top" && (n.Count > 0 || n.LateOutput):
		return errors.New("top has no count windows and no late output")
	case joinsResults(in.Job, n) && windowOfRows(in.Job, n).Aggregate == "top":
		return errors.New("the ranks of a window are rows of one key and time")
	case from.ordered:
		return nil
	case n.Kind == job.Running || n.Kind == job.Lag || n.Count > 0 && n.Aggregate != "count" || n.Aggregate == "ordered":
		return errors.New("its results depend on the order of its input")
	case in.stragglers && (n.Lateness > 0 || n.Gap > 0):
		return errors.New("its results depend on the order of stragglers")
	case in.stragglers && n.Kind == job.IntervalJoin && !in.Job.Strict:
		return errors.New("in default time it is left open how long an interval join keeps values for stragglers")
	}
	return nil
}

func (in *inspection) checkFailures(n job.Node, from stream) error {
	policy := in.Job.PolicyOf(n)
	switch {
	case n.Fails == 0:
		if n.Policy != "" || n.Once {
			return errors.New("only nodes that fail have a policy")
		}
	case slices.Contains([]job.Kind{job.Filter, job.Split, job.Rekey, job.Rebalance, job.Union, job.Final, job.Distinct, job.Async}, n.Kind), n.Aggregate == "top":
		return errors.New("nodes of its kind do not fail")
	case n.Once != (policy == job.Fail || policy == job.Retry):
		return errors.New("what is tried again must fail once, and what is passed over must fail always")
	case policy == job.Fail && in.Job.Guarantee != "exactly-once":
		return errors.New("a restart repeats output")
	case !n.Once && slices.Contains([]job.Kind{job.Map, job.Running, job.Lag, job.Tally, job.Timeout}, n.Kind) && !from.alone:
		return errors.New("what is undone with its failure depends on the chains")
	case !n.Once && n.Kind == job.Timers && in.stragglers:
		return errors.New("how often a timer for the past fails depends on the batches")
	}
	return nil
}

func (in *inspection) checkRound(i int, round job.Round) error {
	for _, r := range round.Records {
		if in.tables[r.Source] == job.TableJoin && r.Key != "" && i > 0 && round.Event != job.Down && !in.Job.Bare {
			return errors.New("a table and its stream race, unless both are there when the program starts")
		}
	}
	if round.Pause > 0 && (i == 0 || !in.Job.Hasty && !in.Job.Table && !in.Job.Bare) {
		return errors.New("a pause matters only between records, and only if the clock can cause results")
	}
	if round.Event == "" {
		return nil
	}
	if round.Event == job.Change || round.Event == job.Refused {
		if err := in.checkChange(round); err != nil {
			return err
		}
	}
	if i == 0 {
		return errors.New("the job has not begun when the event comes")
	}
	if in.Job.Guarantee != "exactly-once" {
		return errors.New("a restart repeats output")
	}
	return nil
}

func (in *inspection) checkChange(round job.Round) error {
	old := in.Job.Node(round.Node.ID)
	changes := 0
	for _, other := range in.Rounds {
		if other.Node != nil {
			changes++
		}
	}
	if old == nil || changes > 1 || !slices.ContainsFunc(changesOf(*old, round.Event, in.Job.Strict), func(n job.Node) bool {
		return reflect.DeepEqual(n, *round.Node)
	}) {
		return errors.New("a case has at most one of the changes that the generator knows")
	}
	if in.tables[old.ID] != "" {
		return errors.New("rows are not changed")
	}
	if round.Event == job.Refused || old.Kind == job.Window || !in.Job.Provisional(old.ID) {
		return nil
	}
	// The reference checks that each open window of such an input changes again.
	if from := in.Job.Node(old.In[0]); old.Kind == job.IntervalJoin || from.Kind != job.Window || in.Job.Provisional(from.In[0]) || !in.Job.Table {
		return errors.New("which version a provisional result meets depends on pace")
	}
	return nil
}

// changesOf returns the versions of a node that a Change or a Refused may bring.
func changesOf(n job.Node, event job.Event, strict bool) (changed []job.Node) {
	add := func(applies bool, change func(*job.Node)) {
		if other := n; applies {
			change(&other)
			changed = append(changed, other)
		}
	}
	if event == job.Refused {
		windows := n.Kind == job.Window || n.Kind == job.WindowJoin
		add(windows && n.Size > 0, func(n *job.Node) { n.Size *= 2 })
		add(windows && n.Size > 0 && n.Slide == 0, func(n *job.Node) { n.Size, n.Offset = n.Size/2, 0 })
		add(windows && n.Size > 0, func(n *job.Node) { n.Offset += 10 })
		add(windows && n.Size > 0, func(n *job.Node) { n.Size, n.Slide, n.Offset, n.Gap = 0, 0, 0, 100 })
		add(n.Calendar == "month", func(n *job.Node) { n.Calendar = "quarter" })
		add(n.Gap > 0, func(n *job.Node) { n.Gap *= 2 })
		add(n.Count > 0, func(n *job.Node) { n.Count++ })
		// With a late output, the Java interpreter computes all of these from one accumulator of its own, which fits both versions.
		add(n.Aggregate == "min" && !n.LateOutput, func(n *job.Node) { n.Aggregate = "max" })
		add(n.Aggregate == "count" && !n.LateOutput, func(n *job.Node) { n.Aggregate = "sum" })
		return changed
	}
	add(n.Kind == job.Map || n.Kind == job.Rekey, func(n *job.Node) { n.By++ })
	add(n.Aggregate == "named", func(n *job.Node) { n.Reversed = !n.Reversed })
	// An inner join in default time drops values in steps, so it is left open which of them a longer interval still finds.
	add(n.Kind == job.IntervalJoin && (n.Left || strict) && !n.Full && n.Upper >= 0, func(n *job.Node) { n.Upper += 200 })
	return changed
}
