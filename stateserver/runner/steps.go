package runner

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	_ "time/tzdata"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/rows"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

const (
	maxMillis  = window.MaxMillis
	maxOverlap = window.MaxOverlap
	// maxAccumulators is the maximum number of windows that one record may belong to when each window has an accumulator.
	maxAccumulators = 100
)

// `durations` converts the durations of a plan, and keeps the first error.
type durations struct{ err error }

func (d *durations) signed(name string, ms int64) time.Duration {
	if ms > maxMillis || ms < -maxMillis {
		d.err = cmp.Or(d.err, fmt.Errorf("%s is more than 100 years", name))
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

func (d *durations) of(name string, ms uint64) time.Duration {
	return d.signed(name, int64(min(ms, maxMillis+1)))
}

// `function` adds a step that the program implements.
func (b *planner) function(i int, s *simplev1.Step, step rounds.Step, arguments []chain.Input[row]) ([]*stream, error) {
	if len(arguments) == 0 {
		return nil, errors.New("a function needs an input")
	}
	if s.GetFunction().GetSink() && (len(b.uses[i]) > 0 || len(arguments) > 1) {
		return nil, errors.New("a sink must have one argument and no output")
	}
	timestamps := slices.ContainsFunc(s.GetInputs(), func(in *simplev1.Input) bool {
		return withTimestamps(b.plan.GetSteps()[in.GetStep()])
	})
	fn, err := b.declare(i, s.GetFunction(), b.uses[i], timestamps)
	if err != nil {
		return nil, err
	}
	b.functions[uint32(i)] = fn
	if b.mayAnswerInAdvance(s) {
		b.functions[s.GetInputs()[0].GetStep()].Next = fn
	}
	return b.graph.Function(step, fn, arguments, slices.Sorted(maps.Keys(b.uses[i]))), nil
}

// mayAnswerInAdvance reports whether the function of step s alone reads the output of a timestamp assigner, and whether its calls
// would have nothing but that output's values (rule S33).
func (b *planner) mayAnswerInAdvance(s *simplev1.Step) bool {
	in, f := s.GetInputs()[0], s.GetFunction()
	before, uses := b.functions[in.GetStep()], b.uses[in.GetStep()]
	isOnlyReader := len(s.GetInputs()) == 1 && !isKeyed(in) && len(uses) == 1 && len(uses[in.GetOutput()].takers) == 1
	return before != nil && before.AssignsTimestamps && isOnlyReader && proto.Equal(f, &simplev1.Function{FansOut: f.GetFansOut()})
}

// attach adds a function for the job of another program.
func (b *planner) attach(i int, s *simplev1.Step, step rounds.Step) error {
	f := s.GetFunction()
	switch {
	case f == nil || len(s.GetInputs()) > 0:
		return errors.New("if a plan sets the field attach, each step must be a function without inputs")
	case len(f.GetOperatorStates()) > 0 || f.GetSnapshots() || f.GetSink() || f.GetAssignsTimestamps():
		return errors.New("a function that is attached to another program's job cannot have operator state, be a sink, or assign timestamps")
	}
	fn, err := b.declare(i, f, map[uint32]*use{0: {}}, false)
	if err == nil {
		b.graph.Attach(&b.attached.Attachment, step.UID, fn, &holdfastv1.Elsewhere{InputType: f.GetInputType(), OutputType: f.GetOutputType()}, f.GetKeyType())
	}
	return err
}

// declare describes the function of step i, given how the step's outputs are used.
func (b *planner) declare(i int, f *simplev1.Function, uses map[uint32]*use, timestamps bool) (fn *rounds.Function, err error) {
	if f.GetSink() && (len(f.GetStates()) > 0 || f.GetTimers() || f.GetAssignsTimestamps()) {
		return nil, errors.New("a sink cannot have keyed state or timers, or assign timestamps")
	}
	fn = &rounds.Function{Snapshots: f.GetSnapshots(), Time: f.GetTime(), Timers: f.GetTimers(), AssignsTimestamps: f.GetAssignsTimestamps(), Sink: f.GetSink()}
	fn.ReadsOnDemand, fn.Capacity, fn.FansOut = f.GetReadsOnDemand(), int(f.GetCapacity()), f.GetFansOut()
	if fn.States, err = keyedStates(f.GetStates()); err != nil {
		return nil, err
	}
	if fn.OperatorStates, err = operatorStates(f.GetOperatorStates()); err != nil {
		return nil, err
	}
	declared := &function{
		session: b.session, step: uint32(i), Function: f, uses: uses, timestamps: timestamps || f.GetTime() || f.GetTimers() || f.GetAssignsTimestamps(),
	}
	fn.Open = declared.open
	return fn, nil
}

func (b *planner) elsewhere(step rounds.Step, e *simplev1.Elsewhere, arguments []chain.Input[row]) ([]*stream, error) {
	if len(arguments) != 1 {
		return nil, errors.New("a function of another program must have one argument")
	}
	states, err := keyedStates(e.GetStates())
	if err != nil {
		return nil, err
	}
	types := &holdfastv1.Elsewhere{InputType: e.GetInputType(), OutputType: e.GetOutputType()}
	return []*stream{b.graph.Elsewhere(step, arguments[0], types, states, e.GetTimers())}, nil
}

func (b *planner) final(step rounds.Step, f *simplev1.Final, arguments []chain.Input[row]) ([]*stream, error) {
	var in *stream
	if len(arguments) == 1 {
		in, _ = arguments[0].(*stream)
	}
	if in == nil {
		return nil, errors.New("a final step must have one argument without keys")
	}
	var d durations
	return []*stream{b.graph.Final(step, in, d.of("longest_wait_ms", f.GetLongestWaitMs()))}, d.err
}

// withHolds returns the arguments of a function, and adds holds before a keyed or asynchronous function.
func (b *planner) withHolds(s *simplev1.Step, uid string, arguments []chain.Input[row]) []chain.Input[row] {
	if s.GetName() == resultflow.PrintName && len(arguments) == 1 { // the node marks the lines of revisions
		b.keepProvisionalValues(s, arguments[0])
	}
	if !slices.ContainsFunc(s.GetInputs(), isKeyed) && s.GetFunction().GetCapacity() == 0 {
		return arguments
	}
	held := make([]chain.Input[row], len(arguments))
	for i, in := range arguments {
		b.keepProvisionalValues(s, in)
		held[i] = provisional.BeforeFunction(in, uid, nil)
	}
	return held
}

// keepProvisionalValues marks the inputs of step s as `kept` if their records may be provisional. A window or a hold may store such
// values, so the values must not be references (rule S20).
func (b *planner) keepProvisionalValues(s *simplev1.Step, in chain.Input[row]) {
	if in.DataStream().MayBeProvisional() {
		b.keepInputs(s)
	}
}

func (b *planner) keepInputs(s *simplev1.Step) {
	for _, in := range s.GetInputs() {
		b.uses[in.GetStep()][in.GetOutput()].kept = true
		if from := b.plan.GetSteps()[in.GetStep()]; from.GetWindow().GetAccumulatorType() != "" && s.GetWindow() == nil {
			b.keepInputs(from) // such a window passes its input values on
		}
	}
}

// keyedArguments returns the n keyed arguments of a window or a join.
func keyedArguments(arguments []chain.Input[row], n int) (all []*keyed, ok bool) {
	for _, a := range arguments {
		if k, ok := a.(*keyed); ok {
			all = append(all, k)
		}
	}
	return all, len(all) == n && len(arguments) == n
}

func (b *planner) window(i int, step rounds.Step, w *simplev1.Window, arguments []chain.Input[row], late bool) ([]*stream, error) {
	in, ok := keyedArguments(arguments, 1)
	typ, aggregate := cmp.Or(w.GetType(), "bytes"), w.GetAggregate()
	switch {
	case !ok:
		return nil, errors.New("a window must have one keyed argument")
	case aggregate < 0 || aggregate > simplev1.Aggregate_AGGREGATE_AVERAGE:
		return nil, fmt.Errorf("this node does not know the aggregate %d", aggregate)
	case aggregate > simplev1.Aggregate_AGGREGATE_COUNT && typ != "int64" && typ != "float64":
		return nil, fmt.Errorf("%s needs the type int64 or float64, got %.40q", aggregate, typ)
	case w.Fold != nil && (aggregate != simplev1.Aggregate_AGGREGATE_UNSPECIFIED || w.GetAssigner().GetCount() > 0):
		return nil, errors.New("a window with a fold cannot be a count window, and cannot have an aggregate")
	}
	b.keepProvisionalValues(b.plan.GetSteps()[i], in[0])
	var d durations
	windows, how := d.assigner(w.GetAssigner()), rounds.Window{Aggregate: rounds.Aggregate(aggregate), Kind: text(w.GetAggregateKind()), Type: typ, Late: late}
	how.Lateness, how.Early = d.of("allowed_lateness_ms", w.GetAllowedLatenessMs()), d.of("early_results_ms", w.GetEarlyResultsMs())
	if d.err != nil {
		return nil, d.err
	}
	if w.Fold != nil {
		f := &function{session: b.session, step: w.GetFold(), Function: b.plan.GetSteps()[w.GetFold()].GetFunction(), uses: map[uint32]*use{0: {}}, folds: true}
		how.Fold, how.AccumulatorType = &rounds.Function{Open: f.open}, cmp.Or(f.GetOutputType(), "bytes")
	}
	if w.GetAccumulatorType() != "" {
		var err error
		if how.Accumulators, err = b.accumulators(i, w, windows); err != nil {
			return nil, err
		}
	}
	results, tooLate := b.graph.Window(step, in[0], windows, how)
	return []*stream{results, tooLate}, nil
}

// `accumulators` describes the accumulators of the window in step i. The window's assigner must already be validated.
func (b *planner) accumulators(i int, w *simplev1.Window, windows window.Assigner) (*rounds.Accumulators, error) {
	a := w.GetAssigner()
	size, slide := cmp.Or(uint64(a.GetCount()), a.GetSizeMs()), a.GetSlideMs()
	if a.GetCount() > 0 {
		slide = uint64(a.GetCountSlide())
	}
	switch slide = cmp.Or(slide, size); {
	case w.Fold != nil || w.GetAggregate() != simplev1.Aggregate_AGGREGATE_UNSPECIFIED || a.GetGapMs() > 0 || a.GetMonths() > 0:
		return nil, errors.New("a window with an accumulator_type cannot be a session window or a calendar window. It cannot have a fold or an aggregate either")
	case slide > size || size > maxAccumulators*slide:
		return nil, fmt.Errorf("a window with an accumulator_type must be 1 to %d times as long as its slide, got the size %d and the slide %d", maxAccumulators, size, slide)
	}
	states := []*simplev1.State{{Kind: simplev1.StateKind_STATE_KIND_VALUE, Type: w.GetAccumulatorType()}}
	f := &function{session: b.session, step: uint32(i), Function: &simplev1.Function{States: states}, uses: map[uint32]*use{0: {}}, accumulates: true}
	how := &rounds.Accumulators{Add: &rounds.Function{Open: f.open}, Kind: text(w.GetAccumulatorKind()), Type: text(w.GetAccumulatorType())}
	if a.GetCount() > 0 {
		how.Count, how.CountSlide = int64(size), int64(slide)
	} else {
		how.Size, how.Slide, how.Offset, how.Zone = time.Duration(size)*time.Millisecond, time.Duration(slide)*time.Millisecond, windows.Offset, windows.Zone
	}
	return how, nil
}

// checkFold validates a step that a window names as its fold.
func checkFold(s *simplev1.Step) error {
	if f := s.GetFunction(); len(s.GetInputs()) > 0 || !proto.Equal(f, &simplev1.Function{OutputType: f.GetOutputType()}) {
		return errors.New("the fold of a window must be a function without inputs that sets only output_type")
	}
	return nil
}

func (d *durations) assigner(a *simplev1.WindowAssigner) (windows window.Assigner) {
	size, gap := d.of("size_ms", a.GetSizeMs()), d.of("gap_ms", a.GetGapMs())
	slide := cmp.Or(d.of("slide_ms", a.GetSlideMs()), size)
	switch {
	case min(size, 1)+min(gap, 1)+time.Duration(min(a.GetCount(), 1)+min(a.GetMonths(), 1)) != 1:
		d.err = cmp.Or(d.err, errors.New("an assigner must set exactly one of size_ms, months, gap_ms and count"))
	case a.GetCount() > 0:
		windows = window.Counted(int(a.GetCount()), int(cmp.Or(a.GetCountSlide(), a.GetCount())))
	case a.GetMonths() > 0:
		windows = window.Months(int(a.GetMonths()), a.GetProcessingTime())
	case gap > 0:
		windows = window.Sessions(gap, a.GetProcessingTime())
	case size/slide > maxOverlap:
		d.err = cmp.Or(d.err, fmt.Errorf("a record would be in %d sliding windows, but the limit is %d; use a larger slide", size/slide, maxOverlap))
	default:
		windows = window.Sliding(size, slide, a.GetProcessingTime())
	}
	if name := a.GetTimeZone(); name != "" {
		zone, err := window.LoadZone(name)
		if err != nil || zone == time.Local { // the local zone may differ between nodes
			d.err = cmp.Or(d.err, fmt.Errorf("%.60q is not a time zone of the IANA database, such as Europe/Berlin", name))
		}
		windows.Zone = zone
	}
	windows.Offset = d.signed("offset_ms", a.GetOffsetMs())
	return windows
}

func (b *planner) join(step rounds.Step, j *simplev1.Join, arguments []chain.Input[row]) ([]*stream, error) {
	in, ok := keyedArguments(arguments, 2)
	switch {
	case !ok:
		return nil, errors.New("a join must have two keyed arguments")
	case j.GetKind() < simplev1.JoinKind_JOIN_KIND_WINDOW || j.GetKind() > simplev1.JoinKind_JOIN_KIND_TABLE_AS_OF:
		return nil, fmt.Errorf("this node does not know the kind of join %d", j.GetKind())
	case j.GetKind() != simplev1.JoinKind_JOIN_KIND_WINDOW && j.GetAllowedLatenessMs() > 0:
		return nil, errors.New("only a window join has an allowed lateness")
	}
	var d durations
	var windows window.Assigner
	if j.GetKind() == simplev1.JoinKind_JOIN_KIND_WINDOW {
		windows = d.assigner(j.GetAssigner())
	}
	join := rounds.Join{
		Kind: rounds.JoinKind(j.GetKind()), LeftOuter: j.GetLeftOuter(), LeftType: cmp.Or(j.GetLeftType(), "bytes"), RightType: cmp.Or(j.GetRightType(), "bytes"),
		Lower: d.signed("lower_ms", j.GetLowerMs()), Upper: d.signed("upper_ms", j.GetUpperMs()),
		Lateness: d.of("allowed_lateness_ms", j.GetAllowedLatenessMs()), RightOuter: j.GetRightOuter(), Waits: j.GetWaitsForTable(),
		MayWait: j.GetMayWaitForTable(),
	}
	if d.err != nil {
		return nil, d.err
	}
	if j.GetMergesRows() {
		join.Merge = mergeRows
	}
	return []*stream{b.graph.Join(step, in[0], in[1], join, windows)}, nil
}

// mergeRows returns the fields of an update, followed by the fields that only the former row has.
func mergeRows(former, update row) (row, error) {
	merged, seen := []byte{'{'}, map[string]bool{}
	for _, object := range [][]byte{update.Value, former.Value} {
		s := rows.Fields(object)
		for s.Next() {
			if seen[string(s.Name)] {
				continue
			}
			seen[string(s.Name)] = true
			if len(seen) > 1 {
				merged = append(merged, ',')
			}
			merged = append(append(append(merged, s.Key...), ':'), s.Value...)
		}
		if s.Err != nil {
			return row{}, fmt.Errorf("merge the rows of a table: %w", s.Err)
		}
	}
	return row{Value: append(merged, '}')}, nil
}
