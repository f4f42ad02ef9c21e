package jobspec

import (
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/jobname"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// minDiscoveryMs is the shortest allowed interval for discovering splits.
const minDiscoveryMs = 10

func normalizeOperators(s *holdfastv1.JobSpec, version uint32) *holdfastv1.Error {
	maxOperators, maxStates := coordinator.GraphLimits(s, version)
	if len(s.Operators) == 0 || len(s.Operators) > maxOperators {
		return invalid("operators", fmt.Sprintf("a job must have 1 to %d operators, got %d", maxOperators, len(s.Operators)))
	}
	all := map[string]bool{}
	for _, o := range s.Operators {
		all[o.Uid] = true
	}
	seen := map[string]*holdfastv1.Operator{}
	states, unkeyed, groups, subtasks := 0, 0, 0, 0
	for _, o := range s.Operators {
		o.StartsChain = false
		if e := normalizeOperator(o, seen); e != nil {
			return e
		}
		if e := normalizeInputs(o, all, seen); e != nil {
			return e
		}
		seen[o.Uid] = o
		states += len(o.States)
		unkeyed += len(o.OperatorStates)
		groups = max(groups, int(o.MaxParallelism))
	}
	heads := coordinator.ChainHeads(s.Operators)
	for _, o := range s.Operators {
		if heads[o.Uid] == o.Uid {
			subtasks += int(o.Parallelism)
		}
	}
	if e := checkChains(s, heads); e != nil {
		return e
	}
	if subtasks > coordinator.MaxParallelism {
		return invalid("operators", fmt.Sprintf("the job has %d subtasks, at most %d are allowed", subtasks, coordinator.MaxParallelism))
	}
	if unkeyed > maxStates {
		return invalid("operators", fmt.Sprintf("the job has %d operator states, at most %d are allowed", unkeyed, maxStates))
	}
	if states > maxStates || states*groups > coordinator.MaxTables {
		return invalid("operators", fmt.Sprintf("the job has %d named states in up to %d key groups; at most %d states and %d tables are allowed", states, groups, maxStates, coordinator.MaxTables))
	}
	return nil
}

func normalizeOperator(o *holdfastv1.Operator, seen map[string]*holdfastv1.Operator) *holdfastv1.Error {
	field := "operators[" + coordinator.Quote(o.Uid) + "]"
	switch {
	case !jobname.Valid(o.Uid):
		return invalid(field, fmt.Sprintf("the operator uid %s must have %s", coordinator.Quote(o.Uid), jobname.Rule))
	case seen[o.Uid] != nil:
		return invalid(field, fmt.Sprintf("two operators have the uid %q; give each its own", o.Uid))
	case o.Parallelism == 0 || o.Parallelism > coordinator.MaxParallelism:
		return invalid(field+".parallelism", fmt.Sprintf("operator %q: parallelism %d is not between 1 and %d", o.Uid, o.Parallelism, coordinator.MaxParallelism))
	case (o.Source == nil) == (len(o.Inputs) == 0):
		return invalid(field+".inputs", fmt.Sprintf("operator %q must have either a source or inputs, not both and not neither", o.Uid))
	}
	setDefault(&o.MaxParallelism, max(defaultMaxParallelism, o.Parallelism))
	if o.MaxParallelism < o.Parallelism || o.MaxParallelism > coordinator.MaxParallelism {
		return invalid(field+".max_parallelism", fmt.Sprintf("operator %q: max parallelism %d is not between the parallelism %d and %d", o.Uid, o.MaxParallelism, o.Parallelism, coordinator.MaxParallelism))
	}
	if e := normalizeSource(o, field); e != nil {
		return e
	}
	if e := normalizeSink(o, field, seen); e != nil {
		return e
	}
	if e := normalizeStates(o, field); e != nil {
		return e
	}
	if e := checkElsewhere(o, field); e != nil {
		return e
	}
	return normalizeOperatorStates(o, field)
}

// normalizeSource validates a source's settings for discovering new splits.
func normalizeSource(o *holdfastv1.Operator, field string) *holdfastv1.Error {
	s := o.Source
	switch {
	case s == nil:
		return nil
	case s.TopicPattern != "" && len(s.Topics) > 0:
		return invalid(field+".source", fmt.Sprintf("source %q has both topics and a pattern of topics; give only one of them", o.Uid))
	case s.DiscoveryIntervalMs > 0 && s.DiscoveryIntervalMs < minDiscoveryMs:
		return invalid(field+".source", fmt.Sprintf("source %q looks for partitions every %d ms; the minimum is %d ms, and 0 turns discovery off (partition.discovery.interval.ms)", o.Uid, s.DiscoveryIntervalMs, minDiscoveryMs))
	}
	s.DiscoveryIntervalMs = min(s.DiscoveryIntervalMs, longestMs)
	return nil
}

// normalizeInputs validates the inputs of an operator.
func normalizeInputs(o *holdfastv1.Operator, all map[string]bool, seen map[string]*holdfastv1.Operator) *holdfastv1.Error {
	field := fmt.Sprintf("operators[%q].inputs", o.Uid)
	keyType := ""
	for _, in := range o.Inputs {
		from := seen[in.OperatorUid]
		switch {
		case from == nil:
			return invalid(field, unknownInput(o.Uid, in.OperatorUid, all[in.OperatorUid]))
		case in.Partitioning == holdfastv1.Partitioning_PARTITIONING_UNSPECIFIED || holdfastv1.Partitioning_name[int32(in.Partitioning)] == "":
			return invalid(field, fmt.Sprintf("operator %q: its input from %q has no known partitioning; known are FORWARD, HASH, CO_PARTITIONED, REBALANCE and BROADCAST", o.Uid, in.OperatorUid))
		case in.KeyType != "" && !typeRE.MatchString(in.KeyType):
			return invalid(field, fmt.Sprintf("operator %q: unknown type %s of its keys; %s", o.Uid, coordinator.Quote(in.KeyType), knownTypes))
		case in.KeyType != "" && keyType != "" && in.KeyType != keyType:
			return invalid(field, fmt.Sprintf("operator %q gets keys of the type %s on one input and of %s on another, so equal keys would not share their state; use the same key type for both", o.Uid, keyType, in.KeyType))
		}
		if in.KeyType != "" {
			keyType = in.KeyType
		}
		if in.Partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD && from.Parallelism != o.Parallelism {
			in.Partitioning = holdfastv1.Partitioning_PARTITIONING_REBALANCE // Flink's default
		}
	}
	return nil
}

// checkChains refuses a job that needs an exchange between subtasks where none is possible.
func checkChains(s *holdfastv1.JobSpec, heads map[string]string) *holdfastv1.Error {
	byUID := map[string]*holdfastv1.Operator{}
	for _, o := range s.Operators {
		byUID[o.Uid] = o
		if o.Source != nil {
			continue
		}
		field := fmt.Sprintf("operators[%q].inputs", o.Uid)
		for _, in := range o.Inputs {
			if in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED && byUID[heads[o.Uid]].Source == nil {
				return invalid(field, fmt.Sprintf("operator %q: its input from %q is declared as partitioned by the key already (co-partitioned), which is possible only after a source and at the same parallelism; use KeyBy (key_by)", o.Uid, in.OperatorUid))
			}
		}
	}
	if n := coordinator.LargestRegion(s); n > coordinator.MaxRegion {
		return invalid("operators", fmt.Sprintf("%d subtasks of the job exchange records and so restart together, but the limit is %d; lower the parallelism, or make several jobs", n, coordinator.MaxRegion))
	}
	return nil
}

func unknownInput(uid, from string, exists bool) string {
	switch {
	case from == uid:
		return fmt.Sprintf("operator %q reads from itself; a job may not have a cycle", uid)
	case exists:
		return fmt.Sprintf("operator %q reads from %q, which is not before it: list operators after their inputs; a job may not have a cycle", uid, from)
	}
	return fmt.Sprintf("operator %q reads from %s, but no operator has this uid", uid, coordinator.Quote(from))
}
