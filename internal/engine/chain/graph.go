package chain

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Graph represents a job that a program is building. It holds the operators, the edges between operators, and the settings that
// shape the chains.
type Graph struct {
	// Nodes lists the operators in topological order: each comes after its inputs.
	Nodes []*Node
	// Problems are the mistakes found while the job was built. These mistakes are reported when the job is executed.
	Problems []error
	// Parallelism and MaxParallel apply to the operators that set none of their own.
	Parallelism, MaxParallel int
	Checkpoint               *holdfastv1.CheckpointConfig
	Log                      *slog.Logger
	StrictTime               bool
	Guarantees
	// MaxIdleLag is 0 if the default of the nodes applies.
	MaxIdleLag time.Duration

	// SortsKeys is set once the job has been submitted, if it stores the JSON keys of a program in the simple mode with sorted fields.
	SortsKeys bool
	// Unresolved has, by uid, copies of the Kafka sources of a node whose properties still refer to their secrets.
	Unresolved map[string]source.Source
	// RecordErrors is the job's action for failed records, or nil if ErrorSettings determine the action.
	RecordErrors  *ErrorAction
	ErrorSettings config.RecordErrors
	// Policies holds the error actions of individual operators, by uid.
	Policies map[string]ErrorAction

	// OpenUserFunction opens a function of a Go program, whose Open method takes a public API type. The field may be nil.
	OpenUserFunction func(op *Operator, fn any) error
	// OpenWaiting declares the state in which records wait for the timers of a function. It may be nil, and may return nil.
	OpenWaiting func(op *Operator, strictTime bool) (Waiting, error)
	// NewScheduler, if set, replaces this package's chain building. It builds the chain that starts at `head` and sets the task's
	// scheduler.
	NewScheduler func(b *Builder, head *Node) (slot.Task, error)

	writers map[io.Writer]*lineWriter
	// planned is the number of nodes whose flow MayBeProvisional has planned.
	planned int
}

// NewGraph returns a graph without operators.
func NewGraph() *Graph {
	return &Graph{Checkpoint: &holdfastv1.CheckpointConfig{}, Policies: map[string]ErrorAction{}, writers: map[io.Writer]*lineWriter{}}
}

// AutoParallelism leaves the parallelism to the cluster.
const AutoParallelism = -1

// Problem records a mistake in the job, which Execute reports. It ignores nil.
func (g *Graph) Problem(err error) {
	if err != nil {
		g.Problems = append(g.Problems, err)
	}
}

// Add appends an operator to the graph, and returns it.
func (g *Graph) Add(n *Node) *Node {
	n.Order = len(g.Nodes)
	g.Nodes = append(g.Nodes, n)
	return n
}

// FreeUID returns uid, with a numeric suffix if an operator already uses that uid.
func (g *Graph) FreeUID(uid string) string {
	free := uid
	for i := 2; ; i++ {
		taken := false
		for _, n := range g.Nodes {
			taken = taken || n.UID == free
		}
		if !taken {
			return free
		}
		free = fmt.Sprintf("%s-%d", uid, i)
	}
}
