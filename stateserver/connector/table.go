package connector

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/jobname"
	"github.com/holdfast-io/holdfast/internal/migration"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// probeTimeout bounds how long a submission waits for a target.
const probeTimeout = 3 * time.Second

// Table lists the connectors of a node by their names.
type Table struct {
	Env     *Env
	Sources map[string]Source
	Sinks   map[string]Sink
}

// NewTable returns a table without connectors.
func NewTable(env *Env) *Table {
	return &Table{Env: env, Sources: map[string]Source{}, Sinks: map[string]Sink{}}
}

// Entry is one connector. Its source or its sink may be nil.
type Entry struct {
	Name   string
	Source Source
	Sink   Sink
}

// Add adds connectors to the table. It fails if a name is invalid or taken.
func (t *Table) Add(entries ...Entry) error {
	for _, e := range entries {
		if !jobname.Valid(e.Name) {
			return fmt.Errorf("the name of the connector %q must have %s", e.Name, jobname.Rule)
		}
		if t.Sources[e.Name] != nil || t.Sinks[e.Name] != nil {
			return fmt.Errorf("two connectors have the name %q", e.Name)
		}
		if e.Source != nil {
			t.Sources[e.Name] = e.Source
		}
		if e.Sink != nil {
			t.Sinks[e.Name] = e.Sink
		}
	}
	return nil
}

// Names returns the sorted names of the sources and of the sinks.
func (t *Table) Names() (sources, sinks []string) {
	return slices.Sorted(maps.Keys(t.Sources)), slices.Sorted(maps.Keys(t.Sinks))
}

func find[K Kind](kinds map[string]K, name string) (K, error) {
	k, ok := kinds[name]
	if !ok {
		return k, fmt.Errorf("the connector %.64q is unknown; use %s", name, strings.Join(slices.Sorted(maps.Keys(kinds)), ", "))
	}
	return k, nil
}

// CheckSource validates a source, and returns the locations that the source uses.
func (t *Table) CheckSource(spec Spec) ([]Place, error) {
	k, err := find(t.Sources, spec.Connector)
	if err != nil {
		return nil, err
	}
	return k.Check(ForSource(spec), t.Env)
}

// ForSink returns the part of a sink's specification that concerns the sink's connector.
func ForSink(k *holdfastv1.SinkSpec) Spec {
	spec := Spec{Connector: k.GetConnector(), Topics: k.GetTopics()}
	spec.Properties = WithoutPolicy(migration.SinkProperties(spec.Connector, k.GetProperties()))
	if gate := new(planv1.Operator); len(k.GetSqlGate()) > 0 && proto.Unmarshal(k.GetSqlGate(), gate) == nil {
		spec.SQL = gate
	}
	return spec
}

// CheckSink validates an exactly-once sink, and returns the locations that the sink uses.
func (t *Table) CheckSink(spec *holdfastv1.SinkSpec) ([]Place, error) {
	k, err := find(t.Sinks, spec.GetConnector())
	if err != nil {
		return nil, err
	}
	if _, err := PolicyOf(migration.SinkProperties(spec.Connector, spec.Properties)); err != nil {
		return nil, err
	}
	places, err := k.Check(ForSink(spec), t.Env)
	if err != nil {
		return nil, err
	}
	if spec.Properties[KeyProperty] != "" && !k.Traits(ForSink(spec)).Upserts {
		return nil, fmt.Errorf("the connector %q does not upsert, so it cannot have the property %s", spec.Connector, KeyProperty)
	}
	return places, nil
}

// NeedsOf returns the secrets and locations that a node would use to publish a sink. It returns no locations for an invalid sink,
// because [Table.CheckSink] refuses such a sink.
func (t *Table) NeedsOf(spec *holdfastv1.SinkSpec) Needs {
	if !Published(spec) {
		return Needs{}
	}
	places, _ := t.CheckSink(spec)
	return Needs{Secrets: t.Env.Secrets.Named(spec.Properties), Places: places}
}

// NeedsOfSlot returns the secrets and locations that the leader would use to watch and drop the replication slot of a source. They are
// empty for a source without a slot, which only a program's stream can open. `spec` may be nil.
func (t *Table) NeedsOfSlot(spec *holdfastv1.SourceSpec) Needs {
	if _, holds := t.Sources[spec.GetConnector()].(SlotHolder); !holds {
		return Needs{}
	}
	places, _ := t.CheckSource(Spec{Connector: spec.Connector, Topics: spec.Topics, Properties: spec.Properties}) // an invalid source is never used
	return Needs{Secrets: t.Env.Secrets.Named(spec.Properties), Places: places}
}

// Published reports whether the nodes publish a sink. Programs write all other sinks themselves.
func Published(spec *holdfastv1.SinkSpec) bool {
	return spec.GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
}

// Probe asks the target of a valid sink whether the target can accept the output. It returns nil if the target does not answer in
// time.
func (t *Table) Probe(ctx context.Context, spec *holdfastv1.SinkSpec) error {
	p, ok := t.Sinks[spec.GetConnector()].(Prober)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return p.Probe(ctx, ForSink(spec), t.Env)
}

// Appends reports whether the target of a valid sink has rows that the sink will not replace. The result `known` is false if the
// sink's connector cannot tell.
func (t *Table) Appends(ctx context.Context, spec *holdfastv1.SinkSpec) (yes, known bool) {
	a, ok := t.Sinks[spec.GetConnector()].(Appender)
	if !ok {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return a.Appends(ctx, ForSink(spec), t.Env), true
}

// OpenSink returns the target of a sink id.
func (t *Table) OpenSink(ctx context.Context, a Assignment, spec *holdfastv1.SinkSpec) (publish.Target, error) {
	k, err := find(t.Sinks, spec.GetConnector())
	if err != nil {
		return nil, err
	}
	return k.Open(ctx, a, ForSink(spec), t.Env)
}

// OpenDirect returns a sink that subtasks write themselves. See [Direct].
func (t *Table) OpenDirect(ctx context.Context, spec Spec, options DirectOptions) (sink.Sink, Encode, error) {
	direct, ok := t.Sinks[spec.Connector].(Direct)
	if !ok {
		return nil, nil, fmt.Errorf("the connector %.64q supports only the guarantee exactly-once", spec.Connector)
	}
	return direct.OpenDirect(ctx, spec, options, t.Env)
}
