package sqljob

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/migration/storedplan"
	"github.com/holdfast-io/holdfast/internal/shell"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// checkpointTimeout is the default for a program with a query, for the reason given at defaultSettings.
const checkpointTimeout = 2 * time.Hour

// expansion is one submission of a program, whose queries it replaces by their plans (rule Q30). No client then needs a planner.
type expansion struct {
	*submission
	program *holdfastv1.SubmitRequest
	// `continued` has the operators whose state the job takes over. `known` has the operators with which this release has run before.
	continued, known []*holdfastv1.Operator
}

// SubmitProgram plans the queries of a program, and submits its job.
func (s *Service) SubmitProgram(ctx context.Context, r *holdfastv1.SubmitRequest) (_ *holdfastv1.SubmitResponse, err error) {
	defer s.contain(&err)
	node, name := s.cfg.Node(), r.GetSpec().GetName()
	x := &expansion{program: proto.CloneOf(r)}
	x.submission = &submission{node: node, response: &holdfastv1.SubmitSqlResponse{Name: name}, catalog: &jobCatalog{table: node.Connectors(), job: name}}
	defer x.catalog.close()
	if err := x.findEarlier(ctx); err != nil {
		return nil, err
	}
	for _, o := range slices.Clone(x.program.Spec.Operators) {
		if o.BuiltIn.GetName() != traits.SQLQuery {
			continue
		}
		if err := x.expand(ctx, o); err != nil {
			return nil, cmp.Or(x.catalog.denied, refuseQuery(err, o))
		}
	}
	x.completeJob()
	submitted, err := node.Planned().Submit(ctx, x.program)
	if err == nil {
		submitted.Warnings = append(submitted.Warnings, x.response.Warnings...)
	}
	return submitted, err
}

func refuseQuery(err error, query *holdfastv1.Operator) error {
	if _, isStatus := status.FromError(err); isStatus {
		return err
	}
	if located, ok := errors.AsType[*refusal.Error](err); ok {
		err = errors.New(inOneLine(located, query.BuiltIn.Properties["text"]))
	}
	return refuse(fmt.Errorf("the query %.128q: %w", query.Uid, err), "")
}

// inOneLine leaves out the excerpt, because `holdfast run` shows only the last line of a failed program's log.
func inOneLine(e *refusal.Error, text string) string {
	line, _, _ := strings.Cut(e.Render(text), "\n")
	if e.Hint == "" {
		return line
	}
	return line + "; " + e.Hint
}

func (x *expansion) findEarlier(ctx context.Context) (err error) {
	jobs, r := x.node.Planned(), x.program
	if x.current, err = jobs.Describe(ctx, r.Spec.Name); err != nil {
		return err
	}
	if x.continued, err = jobs.Continued(ctx, r); err != nil {
		return err
	}
	last := x.current.GetSummary()
	mayStartAgain := !x.alive() || r.Fresh && last.GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
	if mayStartAgain && (r.SubmissionId == "" || r.SubmissionId != last.GetSubmissionId()) {
		return nil
	}
	for _, g := range slices.Backward(x.current.GetGenerations()) {
		if g.GetRelease() == r.Release {
			d, err := jobs.Describe(ctx, g.GetJobId())
			x.known = d.GetSpec().GetOperators()
			return err
		}
	}
	return nil
}

func (x *expansion) expand(ctx context.Context, o *holdfastv1.Operator) error {
	if len(x.program.Spec.Operators) > coordinator.MaxOperators || len(o.Inputs) > coordinator.MaxOperators {
		return fmt.Errorf("a job may have at most %d operators, including the operators of its queries", coordinator.MaxOperators)
	}
	d, err := x.readDeclared(o)
	if err != nil {
		return err
	}
	s, err := x.storedPlan(d)
	if s == nil && err == nil {
		s, err = x.newPlan(ctx, d)
	}
	if err != nil {
		return err
	}
	if err := x.settle(s.script); err != nil {
		return err
	}
	return x.insert(ctx, d, s)
}

// storedPlan returns the plan that the same declaration has already got, or nil (rule Q11).
func (x *expansion) storedPlan(d *declared) (*stored, error) {
	candidates := [][]*holdfastv1.Operator{x.known, x.continued}
	if x.drops(d.Uid) {
		candidates = candidates[:1]
	}
	for _, operators := range candidates {
		if s, err := readQuery(operators, d.Uid); err != nil || s != nil && s.script.GetDigest() == d.digest() {
			return s, err
		}
	}
	return nil, nil
}

func (x *expansion) newPlan(ctx context.Context, d *declared) (*stored, error) {
	if err := checkFormsOf(d.text); err != nil {
		return nil, err
	}
	script, err := plan.Compile(ctx, plan.Request{Text: d.text, Job: x.response.Name, Catalog: x.catalog, Program: &d.program})
	if err != nil {
		return nil, err
	}
	for _, warning := range script.Warnings {
		x.warn(d, warning)
	}
	if err := d.nameOperators(script.Plan); err != nil {
		return nil, err
	}
	delete(script.Settings, storedplan.FormsSetting)
	next := &stored{plan: script.Plan, script: &holdfastv1.SqlScript{Digest: d.digest(), Settings: script.Settings}}
	earlier, _ := readQuery(x.continued, d.Uid) // a damaged plan has nothing to keep
	keepReading(next.plan, earlier)
	d.keepPlan(next, earlier)
	return next, x.checkChange(d, next.plan)
}

func (x *expansion) warn(d *declared, text string) {
	x.response.Warnings = append(x.response.Warnings, fmt.Sprintf("the query %s: %s", d.Uid, text))
}

// nameOperators puts a hash of the plan into the uids, so that no other plan ever finds their state. An input has no state, and keeps the
// uid by which the program knows it.
func (d *declared) nameOperators(p *planv1.Plan) error {
	encoded, err := marshal(stateful(p))
	mark := sha256.Sum256(encoded)
	read := map[string]*planv1.Operator{}
	for _, o := range p.Operators {
		o.Uid = fmt.Sprintf("%s-%.4x-%s", d.Uid, mark, o.Uid)
		if relational.FromProgram(o) {
			read[o.GetSource().GetConnector().GetTopics()[0]] = o
		}
	}
	for i, in := range d.program.Inputs {
		if o := read[in.Name]; o != nil {
			o.Uid = d.inputs[i].Uid
		} else if in.Table == "" {
			return fmt.Errorf("it does not read its input %.64q; remove that input", in.Name)
		}
	}
	return err
}

// drops reports whether the submission may discard the state of a query.
func (x *expansion) drops(query string) bool {
	return slices.Contains(x.program.DroppedStates, query+"/*") || x.program.GetRestore().GetAllowNonRestoredState()
}

// checkChange refuses a plan that would lose the state of its query. The submission would refuse it too, but name each operator.
func (x *expansion) checkChange(d *declared, p *planv1.Plan) error {
	earlier := partsOf(x.continued, d.Uid)
	keepsState := slices.ContainsFunc(earlier, func(o *holdfastv1.Operator) bool { return len(o.States) > 0 || o.Source != nil })
	switch {
	case !keepsState || earlier[len(earlier)-1].Uid == p.Operators[len(p.Operators)-1].Uid:
		return nil
	case x.drops(d.Uid):
		x.warn(d, "it has changed, and starts without state. It lacks the earlier records of its streams, and does not delete its earlier results")
		return nil
	}
	drop := d.Uid + "/*"
	return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, fmt.Sprintf(
		"the query %q has changed, so it cannot take over its state. Empty its targets, and read all input again with `holdfast run --fresh`; "+
			"or start only this query again, without the earlier records of its streams, with --allow-drop %s (from a savepoint: --allow-non-restored-state)",
		d.Uid, shell.Word(drop)), "operator_uid", d.Uid, "drop", drop))
}

// querySettings has the prefixes of the settings that a program's query may SET.
var querySettings = []string{"sql.", "execution.record-errors.", "state.working-copy."}

// settle validates the settings of a query, and adds the job's policy for failed records.
func (x *expansion) settle(script *holdfastv1.SqlScript) error {
	const action = "execution.record-errors.action"
	for _, key := range slices.Sorted(maps.Keys(script.Settings)) {
		if !slices.ContainsFunc(querySettings, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			return fmt.Errorf("%.80q is not a setting of a query; set the job's settings in the program", key)
		}
	}
	script.Overrides = nil
	if script.Settings[action] == "" && x.program.Spec.RecordErrorAction == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_SKIP {
		script.Overrides = map[string]string{action: "skip"}
	}
	if script.Settings[action] == "dead-letter" {
		return fmt.Errorf("%s of a query in a program must be fail or skip; only a script writes dead letters", action)
	}
	_, err := readSettings(script.Settings, script.Overrides)
	return err
}

// completeJob makes the changes that concern the whole job.
func (x *expansion) completeJob() {
	shareEventTime(x.program.Spec)
	if c := x.program.Spec.Checkpoint; c != nil {
		c.TimeoutMs = cmp.Or(c.TimeoutMs, uint64(checkpointTimeout.Milliseconds()))
	}
	for _, o := range x.continued {
		if traits.InQuery(o) && x.drops(o.Sql.Query) && x.operator(o.Uid) == nil {
			x.program.DroppedStates = append(x.program.DroppedStates, o.Uid+"/*")
		}
	}
}
