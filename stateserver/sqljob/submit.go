package sqljob

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// submission is one call of SubmitSql, or one repair.
type submission struct {
	node       Node
	request    *holdfastv1.SubmitSqlRequest
	response   *holdfastv1.SubmitSqlResponse
	catalog    *jobCatalog
	registries map[*planv1.Operator]*postgres.Registry
	// `current` is the newest job of the name, or nil. `found` is its plan, and so is `before`, unless it has nothing to continue.
	current       *holdfastv1.JobDescription
	found, before *stored
	// `repairs` is set if the current job is replaced although its script is the same. `unasked` is set if the leader submits by itself.
	repairs, unasked bool
	// `confirms` is set if the user has confirmed that the subscribers are ready, and confirmsDumps likewise for the dumps.
	confirms, confirmsDumps bool
	// `kept` is nil unless views are planned for a repair.
	kept keptViews
	// `grafts` is set if the new plan continues a part of the current one. `added` then has the plan of each new view of a script.
	grafts bool
	added  []*stored
}

// Submit runs a script.
func (s *Service) Submit(ctx context.Context, r *holdfastv1.SubmitSqlRequest) (_ *holdfastv1.SubmitSqlResponse, err error) {
	defer s.contain(&err)
	name, _, err := plan.Outline(r.GetText())
	if err != nil && !r.GetRemove() && !r.GetServe() {
		return nil, refuse(err, r.GetText())
	}
	x, err := newSubmission(ctx, s.cfg.Node(), r, cmp.Or(r.GetName(), name, fmt.Sprintf("select-%.4x", sha256.Sum256([]byte(r.GetRequestId())))))
	if err != nil {
		return nil, err
	}
	defer x.close()
	if name, err = x.qualifiedName(ctx); name != "" {
		qualified := proto.CloneOf(r)
		qualified.Name = name
		return s.Submit(ctx, qualified)
	}
	if err == nil {
		err = x.run(ctx)
	}
	if err != nil && x.wasOvertaken(ctx) {
		x.closeRegistries()
		return s.Submit(ctx, r)
	}
	if err != nil {
		return nil, cmp.Or(x.catalog.denied, refuse(err, r.GetText()))
	}
	return x.response, nil
}

func newSubmission(ctx context.Context, node Node, r *holdfastv1.SubmitSqlRequest, name string) (x *submission, err error) {
	if e := access.Require(ctx, access.RunJobs, name); e != nil {
		return nil, failure.Status(e)
	}
	x = &submission{
		node: node, response: &holdfastv1.SubmitSqlResponse{Name: name}, catalog: &jobCatalog{table: node.Connectors(), job: name},
		registries: map[*planv1.Operator]*postgres.Registry{},
	}
	x.request, x.confirms = takeConfirmation(r, postgres.Confirmation)
	x.request, x.confirmsDumps = takeConfirmation(x.request, postgres.DumpsConfirmation)
	if x.current, err = node.Planned().Describe(ctx, name); err != nil {
		return nil, err
	}
	x.found, err = readStored(x.current.GetSpec().GetOperators())
	if err != nil && !r.GetRebuild() && !r.GetRemove() { // a job with a damaged plan can be replaced or removed
		return nil, refuse(err, "")
	}
	if x.found != nil && (x.alive() || x.keepsState(x.current) && !x.found.bounded() && x.found.terminal() == nil) {
		x.before = x.found
	}
	return x, nil
}

func (x *submission) close() {
	x.catalog.close()
	x.closeRegistries()
}

func (x *submission) closeRegistries() {
	for _, registry := range x.registries {
		registry.Close()
	}
	clear(x.registries)
}

func (x *submission) warnf(format string, args ...any) {
	x.response.Warnings = append(x.response.Warnings, strings.ToValidUTF8(fmt.Sprintf(format, args...), "?"))
}

func (x *submission) run(ctx context.Context) error {
	if x.request.GetRemove() {
		return x.remove(ctx)
	}
	if x.found != nil && x.current.GetSummary().GetSubmissionId() == x.request.GetRequestId() { // the call is repeated
		x.answer(x.found, x.current.GetSummary().GetJobId())
		return nil
	}
	if err := cmp.Or(x.checkOrigin(), storedplan.CheckForms(x.request.GetSettings()[storedplan.FormsSetting])); err != nil {
		return err
	}
	if x.request.GetServe() {
		return x.serve(ctx)
	}
	earlier, err := x.earlier(ctx)
	if err != nil {
		return err
	}
	switch isSame := earlier != nil && earlier.script.GetDigest() == digestOf(x.request); {
	case isSame && earlier == x.before:
		return x.repeat(ctx, earlier)
	case isSame:
		return x.submit(ctx, earlier, earlier)
	}
	if err := checkFormsOf(x.request.GetText()); err != nil {
		return err
	}
	next, err := x.compile(ctx, earlier)
	if next == nil {
		return err
	}
	if !keepPlan(x.request, next, earlier) {
		if err := x.graftScript(ctx, next, earlier); err != nil {
			return err
		}
	}
	if !x.request.GetRebuild() || !x.request.GetAcceptLoss() {
		if err := checkForms(next.plan, cmp.Or(earlier, x.found)); err != nil {
			return err
		}
	}
	return x.submit(ctx, next, earlier)
}

func (x *submission) planRequest(r *holdfastv1.SubmitSqlRequest) plan.Request {
	return plan.Request{
		Text: r.GetText(), Job: x.response.Name, Database: r.GetDatabase(), Directory: r.GetDirectory(), Catalog: x.catalog, Mode: r.GetSettings()[bind.ModeSetting],
		Overrides: r.GetSettings(), Kept: x.kept,
	}
}

// compile plans the script, for the state of `earlier` unless that is nil. It returns no plan for EXPLAIN and DROP, which it runs.
func (x *submission) compile(ctx context.Context, earlier *stored) (*stored, error) {
	script, err := plan.Compile(ctx, x.planRequest(x.request))
	if err != nil {
		return nil, err
	}
	x.response.Warnings = script.Warnings
	switch {
	case script.Explain:
		x.response.Explanation = plan.ExplainViews(script.Plan) + plan.Explain(script.Plan)
		return nil, x.checkLimits(script)
	case script.Plan == nil:
		return nil, x.drop(ctx, script.Drop)
	}
	delete(script.Settings, storedplan.FormsSetting)
	delete(script.Settings, postgres.Confirmation)
	delete(script.Settings, postgres.DumpsConfirmation)
	kept := &holdfastv1.SqlScript{Digest: digestOf(x.request), Settings: script.Settings, Definitions: x.definitionsOf(x.request.GetText(), script.Plan)}
	s := &stored{plan: script.Plan, script: kept}
	given, err := readSettings(script.Settings, x.request.GetSettings())
	if err == nil {
		err = x.keepScript(ctx, s)
	}
	if err == nil {
		err = x.planIndependent(ctx, s, given)
	}
	if err != nil {
		return nil, err
	}
	keepReading(s.plan, earlier)
	return s, nil
}

// keepScript stores what the leader needs to plan a script again.
func (x *submission) keepScript(ctx context.Context, s *stored) (err error) {
	kept := s.script
	if text := bind.WithoutSecrets(x.request.GetText(), isSecret); len(text)+proto.Size(kept)+proto.Size(s.plan) <= maxStored {
		kept.Text = text
		kept.Database = x.request.GetDatabase()
		kept.Directory = x.request.GetDirectory()
	}
	kept.Lineages, err = x.lineagesOf(ctx, s)
	return err
}

func digestOf(r *holdfastv1.SubmitSqlRequest) string {
	text := fmt.Appendf(nil, "%q %q", r.GetText(), r.GetDatabase())
	for _, key := range []string{bind.ModeSetting, independentKey, bind.TimeToLiveSetting} {
		text = append(text, r.GetSettings()[key]...)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

func (x *submission) alive() bool {
	return x.current != nil && !coordinator.Ended(x.current.GetSummary().GetStatus())
}

// earlier returns the plan of the state that the job would continue, or nil.
func (x *submission) earlier(ctx context.Context) (*stored, error) {
	if path := x.request.GetSettings()[savepointKey]; path != "" && (!x.alive() || x.request.GetRebuild()) {
		operators, err := x.node.Planned().SnapshotOperators(ctx, path)
		if err != nil {
			return nil, err
		}
		return readStored(operators)
	}
	if x.request.GetRebuild() {
		return nil, nil
	}
	return x.before, nil
}

func (x *submission) keepsState(d *holdfastv1.JobDescription) bool {
	return fromView(x.node, func(view *coordinator.View) bool { return view.JobRecord(d.GetSummary().GetJobId()).GetStateKept() })
}

func (x *submission) answer(s *stored, jobID string) {
	x.response.JobId = jobID
	x.response.Bounded = s.bounded()
	terminal := s.terminal()
	if terminal == nil {
		return
	}
	x.response.OutputUid = terminal.GetUid()
	x.response.Columns = lists.Map(terminal.GetGate().GetResults()[0].GetColumns(), func(c *planv1.Column) *holdfastv1.SqlColumn {
		return &holdfastv1.SqlColumn{Name: c.GetName(), Type: value.TypeName(c.GetType())}
	})
}
