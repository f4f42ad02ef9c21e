package chain

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Never is a value for the quiet time of a source. It keeps the clock from ever advancing the source's watermark.
const Never time.Duration = math.MaxInt64

// Watermarks describes how a source derives its watermark. Durations of 0 mean the defaults, except for OutOfOrderness.
type Watermarks struct {
	OutOfOrderness, Idle, Quiet, Drift time.Duration
	Group                              string
	// Unordered is set if the program has not said how far records are out of order.
	Unordered bool
}

// NoWatermarks returns the settings of a source for which the program sets no strategy.
func NoWatermarks() Watermarks { return Watermarks{OutOfOrderness: 5 * time.Second, Unordered: true} }

// DefaultWatermarks returns the strategy of a source for which the program sets none.
func DefaultWatermarks() *holdfastv1.WatermarkStrategy {
	return NoWatermarks().proto()
}

func (w Watermarks) check() error {
	var errs []error
	for _, d := range []struct {
		what string
		d    time.Duration
	}{{"the out-of-orderness", w.OutOfOrderness}, {"the idleness", w.Idle}, {"the quiet time", w.Quiet}, {"the drift", w.Drift}} {
		if d.d < 0 || d.d != Never && d.d%time.Millisecond != 0 {
			errs = append(errs, fmt.Errorf("%s must be a whole number of milliseconds and not negative, got %s", d.what, d.d))
		}
	}
	return errors.Join(errs...)
}

func (w Watermarks) proto() *holdfastv1.WatermarkStrategy {
	p := &holdfastv1.WatermarkStrategy{
		MaxOutOfOrdernessMs: uint64(w.OutOfOrderness.Milliseconds()), IdleMs: uint64(w.Idle.Milliseconds()),
		AlignmentGroup: w.Group, MaxDriftMs: uint64(w.Drift.Milliseconds()),
	}
	p.NeverQuiet = w.Quiet == Never
	if !p.NeverQuiet {
		p.QuietMs = uint64(w.Quiet.Milliseconds())
	}
	return p
}

// AssignWatermarks sets the watermark strategy of the source upstream of s. If `assigner` is not nil, it computes the timestamps of
// the values.
func AssignWatermarks[T any](s *Stream[T], strategy Watermarks, assigner func(T, int64) int64) *Stream[T] {
	src := s.Node.SourceBefore()
	if src == nil || s.Parts[0].partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD || s.isSide() {
		s.Graph.Problem(errors.New("AssignTimestampsAndWatermarks must follow FromSource, with nothing but Map and Filter between them, " +
			"because watermarks are computed for each split of the source"))
		return s
	}
	if err := strategy.check(); err != nil {
		s.Graph.Problem(fmt.Errorf("the watermark strategy of source %q: %w", src.UID, err))
		return s
	}
	if src.Source.Watermarks != nil {
		s.Graph.Problem(fmt.Errorf("the source %q has two watermark strategies", src.UID))
	}
	src.Source.Watermarks = strategy.proto()
	src.Source.Unordered = strategy == NoWatermarks()
	src.Source.Assigns = s.Node
	s.Parts[0].out.assigner = assigner
	src.Source.Watermarks.OwnTimestamps = assigner != nil
	return s
}

func (s *Stream[T]) isSide() bool {
	for _, side := range s.Node.sides {
		if side == any(s) {
			return true
		}
	}
	return false
}

// SourceBefore returns the source that feeds the operator, provided that every operator in between emits at most one value per
// input. Otherwise it returns nil.
func (n *Node) SourceBefore() *Node {
	for n != nil && n.Source == nil {
		if !n.Single || len(n.Inputs) != 1 || n.Inputs[0].partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD {
			return nil
		}
		n = n.Inputs[0].From
	}
	return n
}

// checkAssigners rejects a timestamp assigner that does not run in the same chain as its source.
func (g *Graph) checkAssigners() (errs []error) {
	heads := g.heads(func(*Node) bool { return true })
	for _, n := range g.Nodes {
		if n.Source == nil || n.RunsOnNodes() {
			continue
		}
		if assigns := n.Source.Assigns; assigns != nil && heads[assigns] != n {
			errs = append(errs, fmt.Errorf("timestamps are assigned after operator %q, so that operator must be in the chain of its source %q, at the same parallelism", assigns.UID, n.UID))
		}
	}
	return errs
}

// addWatermarks gives every source a watermark strategy if the job uses event time.
func (g *Graph) addWatermarks(operators []*holdfastv1.Operator) {
	if !slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.Timed || n.Source != nil && n.Source.Watermarks != nil }) {
		return
	}
	for i, n := range g.Nodes {
		if n.Source == nil {
			continue
		}
		operators[i].Watermarks = n.Source.Watermarks
		if operators[i].Watermarks == nil {
			operators[i].Watermarks = DefaultWatermarks()
		}
		operators[i].Watermarks.FollowsSink = n.Source.FollowsSink
	}
}
