package sqljob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgverify"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

const (
	// A comparison returns defaultShown differing rows of each view, and at most maxShown of all views.
	defaultShown, maxShown = 20, 1000
	// maxVerifications limits the attempts while a job gets new plans, as a served one does after each migration.
	maxVerifications = 3
)

var errResubmitted = errors.New("it was submitted again meanwhile; try again")

// definitionsOf returns what Verify needs of a script, or "".
func (x *submission) definitionsOf(script string, p *planv1.Plan) string {
	text, err := plan.Definitions(script)
	if err != nil || len(text)+proto.Size(p) > maxStored {
		return ""
	}
	return text
}

// verification is one call of VerifySql (rule Q33).
// It compares two snapshots at one position of the log, so the database may keep changing.
type verification struct {
	*stored
	node     Node
	job      *holdfastv1.JobDescription
	catalog  *jobCatalog
	response *holdfastv1.VerifySqlResponse
	// `source` follows the database of the views. `comparable` has the views whose rows come from that source.
	source     *planv1.Operator
	comparable []candidate
}

// candidate is a view that is to be compared.
type candidate struct {
	pgverify.View
	report  *holdfastv1.VerifiedView
	caveats []string
}

// Verify compares the views of a job with the answers of their database.
func (s *Service) Verify(ctx context.Context, r *holdfastv1.VerifySqlRequest) (_ *holdfastv1.VerifySqlResponse, err error) {
	defer s.contain(&err)
	if r.GetMaxRows() > maxShown {
		return nil, failure.InvalidRequest("max_rows", fmt.Sprintf("at most %d differing rows can be shown, got %d", maxShown, r.GetMaxRows()))
	}
	var v *verification
	err = errResubmitted
	for try := 0; try < maxVerifications && errors.Is(err, errResubmitted); try++ {
		v = &verification{node: s.cfg.Node(), response: &holdfastv1.VerifySqlResponse{}}
		if v.job, err = v.node.Planned().Describe(ctx, r.GetJob()); err != nil {
			return nil, err
		}
		err = v.run(ctx, int(cmp.Or(r.GetMaxRows(), defaultShown)))
	}
	if _, isStatus := status.FromError(err); isStatus {
		return v.response, err
	}
	return nil, failure.InvalidRequest("job", strings.ToValidUTF8(fmt.Sprintf("the job %s cannot be compared: %v", v.catalog.job, err), "?"))
}

func (v *verification) run(ctx context.Context, maxRows int) (err error) {
	v.catalog = &jobCatalog{table: v.node.Connectors(), job: v.job.GetSpec().GetName()}
	defer v.catalog.close()
	v.stored, err = readStored(v.job.GetSpec().GetOperators())
	if v.stored == nil {
		return cmp.Or(err, errors.New("it belongs to a program, and so has no materialized view"))
	}
	return v.compareViews(ctx, maxRows)
}

func (v *verification) compareScript(ctx context.Context, maxRows int) error {
	for _, gate := range v.plan.Operators {
		for side := range gate.GetGate().GetResults() {
			v.addResult(gate, side)
		}
	}
	if len(v.comparable) == 0 {
		return nil
	}
	if err := obstacleOf(v.job); err != nil {
		return err
	}
	db, err := v.catalog.open(ctx, v.source.GetSource().GetConnector().GetProperties(), false)
	if err != nil {
		return err
	}
	comparison, err := v.begin(ctx, pgverify.Job{TimeZone: cmp.Or(v.comparable[0].GetBuild().GetSession(), v.plan.Session).GetTimeZone()})
	if err != nil {
		return err
	}
	defer comparison.Close()
	return v.compare(ctx, comparison, db, maxRows)
}

func (v *verification) addResult(gate *planv1.Operator, side int) {
	result := gate.GetGate().GetResults()[side]
	if result.Owned && result != v.newest(result) {
		return
	}
	report := &holdfastv1.VerifiedView{Name: strings.TrimPrefix(result.Schema+"."+cmp.Or(result.Name, "SELECT"), ".")}
	v.response.Views = append(v.response.Views, report)
	parts := partsBefore(v.plan, gate, side)
	source, obstacle := sourceOfView(parts, gate, result)
	obstacle = cmp.Or(obstacle, v.obstacleOfBuild(result))
	if obstacle == "" && cmp.Or(v.source, source) != source {
		obstacle = "it reads another server than the first view does"
	}
	report.Obstacle = obstacle
	if obstacle != "" {
		return
	}
	v.source = source
	view := pgverify.View{Result: result, RoundsFloats: slices.ContainsFunc(parts, sumsFloats)}
	v.comparable = append(v.comparable, candidate{view, report, caveatsOf(parts)})
}

// begin takes the snapshots, and then checks that the job is still the same and has skipped nothing.
func (v *verification) begin(ctx context.Context, job pgverify.Job) (*pgverify.Comparison, error) {
	name := v.catalog.job
	job.Source = sourceSpec(v.node, name, v.source)
	job.Env = v.catalog.table.Env
	job.Checkpoint = func() { v.node.Planned().RequestCheckpoint(ctx, v.job.GetSummary().GetJobId()) }
	comparison, err := pgverify.Begin(ctx, job)
	now, unknown := v.node.Planned().Describe(ctx, name)
	if errors.Is(err, pgverify.ErrBehind) && unknown == nil {
		err = cmp.Or(obstacleOf(now), holdOf(now, false), err)
	}
	if err != nil {
		return nil, err
	}
	if unknown == nil && now.GetSummary().GetRelease() != v.job.GetSummary().GetRelease() {
		unknown = errResubmitted
	}
	if err := cmp.Or(unknown, obstacleOf(now)); err != nil {
		comparison.Close()
		return nil, err
	}
	v.job = now
	v.response.Position = comparison.Position
	return comparison, nil
}

func (v *verification) compare(ctx context.Context, comparison *pgverify.Comparison, db catalog.Database, maxRows int) error {
	tables := map[catalog.Name]*catalog.Table{}
	find := func(schema, name string) (*catalog.Table, error) {
		key := catalog.Name{Schema: schema, Name: name}
		if t, known := tables[key]; known {
			return t, nil
		}
		t, err := db.Table(ctx, schema, name)
		if err == nil {
			tables[key] = t
		}
		return t, err
	}
	room := maxShown
	for _, view := range v.comparable {
		view.report.Obstacle = v.obstacleOfBuild(view.Result)
		if view.report.Obstacle != "" {
			continue
		}
		question, err := plan.ForDatabase(v.script.Definitions, db.Info().Schema, view.Result, find)
		if err != nil {
			view.report.Obstacle = err.Error()
			continue
		}
		view.Setup = question.Setup
		view.Query = question.Query
		view.MaxRows = min(maxRows, room)
		found, err := comparison.Compare(ctx, view.View)
		if err != nil {
			return err
		}
		proto.Merge(view.report, found)
		if found.Missing+found.Extra > 0 {
			view.report.Caveats = view.caveats
		}
		room -= len(view.report.Differences)
	}
	return nil
}
