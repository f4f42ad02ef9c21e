package generated

import (
	"errors"

	"github.com/holdfast-io/holdfast/integration/generated/job"
)

// This file has the rules for cases whose results can change after they were emitted.

// checkRevisions keeps provisional results from what cannot take them back.
func (in *inspection) checkRevisions(n job.Node, from stream) error {
	j := &in.Job
	switch {
	case n.Early > 0 && (!j.Table || n.Count > 0):
		return errors.New("how many early results there are depends on pace")
	case from.delayed && len(n.In) > 1 && in.stragglers:
		return errors.New("it is left open whether the lateness of one input makes room for stragglers of the other")
	case !j.Provisional(n.ID):
		return nil
	case n.Kind == job.TableJoin && joinsResults(*j, n) && (j.Node(n.In[0]).Kind != job.Source || windowOfRows(*j, n).Count > 0):
		return errors.New("only values from a source are certain to come after the results of a window")
	case n.Kind == job.TableJoin && !joinsResults(*j, n) && in.tableChanges(n):
		return errors.New("which row a result meets depends on when the result is emitted")
	case n.Fails > 0 && !n.Once:
		return errors.New("how often it fails depends on how often results change")
	case j.Table:
		return nil
	case n.Lateness > 0:
		return errors.New("a sink that appends gets each result within the lateness")
	}
	return nil
}

// wholeCase is a time to live that is longer than the input of any case.
const wholeCase = 60_000

// checkHolds makes sure that what cannot take a value back gets each result once.
func (in *inspection) checkHolds(n job.Node, from stream) error {
	j := &in.Job
	switch {
	case !n.Irreversible() && n.Kind != job.Final:
		return nil
	case n.Irreversible() && j.Changes(n.In[0]) && (from.requested || !j.Holds(n)):
		return errors.New("it gets each version of a result")
	case j.Table || j.Hasty:
		return nil
	case from.lagging && (in.stragglers || from.held && in.readers[n.ID] > 0):
		return errors.New("it waits for data time, which the reference delays only in a hasty job or one with a table")
	}
	return nil
}

// builtIntoNodes reports whether only the Go engine has a node's operator.
func builtIntoNodes(n job.Node) bool { return n.Kind == job.Distinct || n.Aggregate == "top" }
