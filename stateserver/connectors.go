package stateserver

import (
	"context"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/upstream"
)

// Connectors returns the sources and sinks of this node.
func (s *Server) Connectors() *connector.Table { return s.cfg.Connectors }

// MayUse returns a gRPC error unless the named job may use the given locations, and the secrets that the properties refer to. ctx
// is the context of a program's stream.
func (s *Server) MayUse(ctx context.Context, job string, properties map[string]string, places ...connector.Place) error {
	return failure.Status(access.RequireNeeds(ctx, job, connector.Needs{Secrets: s.cfg.Connectors.Env.Secrets.Named(properties), Places: places}))
}

// Source opens a source for the named job, if the job may use the source's secrets and locations.
func (s *Server) Source(ctx context.Context, job string, spec connector.Spec) (source.Source, error) {
	table := s.cfg.Connectors
	places, err := table.CheckSource(spec)
	if err == nil {
		err = s.MayUse(ctx, job, spec.Properties, places...)
	}
	if err != nil {
		return nil, err
	}
	spec.Owner.ClusterID, spec.Owner.JobName = s.node.ClusterID(), job
	spec.Joins = func(jobID string) connector.Joins { return s.joinsOf(jobID, spec.Owner) }
	spec.SinkKeys = func(jobID string) map[string][]string {
		return jobspec.SinkKeys(s.specOf(jobID), spec.Owner.OperatorUID)
	}
	spec.IsFiltered = func(jobID string) bool { return jobspec.IsFiltered(s.specOf(jobID), spec.Owner.OperatorUID) }
	spec.QuietRange = upstream.QuietRangeOf(s.node, spec.Owner)
	return table.OpenSource(ctx, spec, func() (migrated map[string]string) {
		s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
			migrated = view.MigratedProperties(job, spec.Owner.OperatorUID)
		})
		return migrated
	})
}

// specOf returns the specification of a job, or nil.
func (s *Server) specOf(jobID string) (spec *holdfastv1.JobSpec) {
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) { spec = view.Describe(jobID).GetSpec() })
	return spec
}

// RunningSink returns the properties of a sink that subtasks write themselves, with the defaults of the job's version if that runs.
func (s *Server) RunningSink(job, release string, sink connector.Spec) map[string]string {
	var spec *holdfastv1.JobSpec
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		id, _ := view.JobID(job) // an unknown job has no record
		if j := view.JobRecord(id); j.GetRelease() == release && !coordinator.Ended(j.GetStatus()) {
			spec = j.GetSpec()
		}
	})
	return migration.RunningSink(spec, sink.Connector, sink.Properties)
}

// joinsOf returns the part of a source in the table joins of its job.
func (s *Server) joinsOf(jobID string, owner connector.Owner) (joins connector.Joins) {
	var tables []*holdfastv1.Operator
	s.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		tables, joins.Awaited = view.JoinedTables(jobID, owner.OperatorUID)
	})
	for _, o := range tables {
		owner.OperatorUID = o.Uid
		joins.Tables = append(joins.Tables, connector.Spec{Connector: o.Source.Connector, Topics: o.Source.Topics, Properties: o.Source.Properties, Owner: owner})
	}
	return joins
}

// ClaimSinks moves the sinks of a program's function to this node, until ctx ends or the node stops.
func (s *Server) ClaimSinks(ctx context.Context, jobName, operatorUID string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	s.publishers.Claim(ctx, jobName, operatorUID)
}

// describeFlow adds what only the leader knows to a job's description: the recent rates, the replication slots, and the state of results.
func (s *Server) describeFlow(view *coordinator.View, d *holdfastv1.JobDescription) {
	s.lead.DescribeFlow(view, d)
	d.ReplicationSlots = s.upstream.SlotsOf(d.GetSummary().GetName())
	if s.cfg.SQL != nil && d.Summary != nil {
		d.Summary.Results = s.cfg.SQL.Status(view, d.Summary.JobId)
	}
}
