package chain

import (
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// Node is one operator of the job graph.
type Node struct {
	UID  string
	Name string
	// Order is the operator's index in Graph.Nodes.
	Order  int
	Inputs []Edge

	// At most one of these four is set. An operator without any of the four is a function that this program runs.
	Source    *Source
	Sink      *Sink
	BuiltIn   *BuiltIn
	Elsewhere *holdfastv1.Elsewhere

	// Declares is set, together with Elsewhere, for a query or one of its inputs. The nodes plan and run those.
	Declares *holdfastv1.BuiltIn
	// States are the states of an operator that runs elsewhere.
	States []*holdfastv1.StateDescriptor
	// ValueSchema describes the fields of the values that a built-in operator stores, or is empty.
	ValueSchema string
	// Plan opens a copy of the operator's function to find out which states the function declares. Plan is nil if there is no
	// function.
	Plan func(op *Operator) error
	// Attached is set if the operator runs here for another program's job.
	Attached bool
	// Timed is set if the operator needs event time.
	Timed bool

	// Parallelism and MaxParallel are 0 if the graph's settings apply.
	Parallelism, MaxParallel int
	// Ends is set if the operator has the parallelism of its input, as sinks do.
	Ends bool
	// Leads is set if the operator has the parallelism of the next operator.
	Leads bool
	// StartsChain forces the operator to start a chain, and endsChain forces the next operators to start one.
	StartsChain, endsChain bool

	// Single is set if the operator emits at most one value for each input value.
	Single bool
	// FansOut is set if the operator may emit several values for one record.
	FansOut bool
	// PartialRows is set if the operator emits table rows that may lack unchanged fields.
	PartialRows bool
	// Events is set if the operator declares that its values do not update or delete rows.
	Events bool
	// Opaque is set for a function without keys that does not pass on withdrawals, because it has state or is asynchronous.
	Opaque bool

	// wantsRevisions is set if the program has asked for revisions on an input.
	wantsRevisions bool
	// `sides` holds the side outputs that have been requested, by ID.
	sides map[string]any
	// Flow says which provisional results reach the operator, and what its consumers need. It is set when the job is planned.
	Flow resultflow.Operator
	// deadLetters are the sinks for records that fail in the chain which starts with this operator.
	deadLetters map[letterRoute]*Node
}

// BuiltIn describes a window, a join or another operator that the engine itself implements.
type BuiltIn struct {
	// Definition describes a window or a join to the nodes. It is nil for other operators.
	Definition *holdfastv1.OperatorDefinition
	// Combining is set for a window.
	Combining *Combining
	// Hold is set for an operator that holds provisional values until they are final.
	Hold *holdfastv1.Hold
}

// Definition returns the definition of a window or a join, and nil for any other operator.
func (n *Node) Definition() *holdfastv1.OperatorDefinition {
	if n.BuiltIn == nil {
		return nil
	}
	return n.BuiltIn.Definition
}

// `combining` returns how senders may combine a window's input values. It returns nil for any other operator.
func (n *Node) combining() *Combining {
	if n.BuiltIn == nil {
		return nil
	}
	return n.BuiltIn.Combining
}

func (n *Node) hold() *holdfastv1.Hold {
	if n.BuiltIn == nil {
		return nil
	}
	return n.BuiltIn.Hold
}

// `apart` reports whether the program wants the operator to begin a chain.
func (n *Node) apart() bool {
	return n.StartsChain || !n.takesLetters() && slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.From.endsChain })
}

// Keyed reports whether any input of the operator has keys.
func (n *Node) Keyed() bool {
	for _, in := range n.Inputs {
		if in.keyed() {
			return true
		}
	}
	return false
}

// AddBefore adds the uids of the operator and of all upstream operators to the set `to`.
func (n *Node) AddBefore(to map[string]bool) {
	if to[n.UID] {
		return
	}
	to[n.UID] = true
	for _, in := range n.Inputs {
		in.From.AddBefore(to)
	}
}

// TableIsFromFiles reports whether the operator has a table whose rows all come from files.
func (n *Node) TableIsFromFiles() bool {
	i := slices.IndexFunc(n.Inputs, func(in Edge) bool { return in.Table })
	return i >= 0 && n.Inputs[i].From.isFromFiles()
}

func (n *Node) isFromFiles() bool {
	if n.Source == nil {
		return !slices.ContainsFunc(n.Inputs, func(in Edge) bool { return !in.From.isFromFiles() })
	}
	spec, err := n.Source.Connector.Spec()
	return err == nil && spec.Connector == "filesystem"
}
