// Package storedplan converts the SQL plans and scripts that earlier releases stored into today's form. It is apart from package migration,
// because the replicated machine imports that package and must not depend on the SQL engine.
package storedplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/sqltask"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Migrate writes into a plan and its script what they only imply. `operators` has the part of the job's specification that they come from.
func Migrate(p *planv1.Plan, script *holdfastv1.SqlScript, operators []*holdfastv1.Operator) {
	NameTopLayouts(p)
	if HasBulk(operators) && !slices.ContainsFunc(p.Operators, relational.HasBulkSnapshot) { // release 0.5.0 named no layouts for large inputs
		relational.AddBulkLayouts(p)
	}
	if script.GetText() == "" && script.GetDefinitions() != "" {
		completeScript(p, script)
	}
}

// HasBulk reports whether a job stores its state in the layouts for large inputs.
func HasBulk(operators []*holdfastv1.Operator) bool {
	isBulk := func(d *holdfastv1.OperatorStateDescriptor) bool { return d.GetName() == sqltask.BulkState }
	return slices.ContainsFunc(operators, func(o *holdfastv1.Operator) bool {
		return o.GetSql() != nil && slices.ContainsFunc(o.GetOperatorStates(), isBulk)
	})
}

// impliedShortLimit is the highest limit of a top that release 0.4.0 gave the short layout. That release named no layouts.
const impliedShortLimit = 32

// NameTopLayouts gives each top without a layout the one that release 0.4.0 chose for it.
func NameTopLayouts(p *planv1.Plan) {
	for _, o := range p.GetOperators() {
		if top := o.GetTop(); top != nil && top.Layout == planv1.TopLayout_TOP_LAYOUT_UNSPECIFIED && !top.Deduplicates && !top.FirstCopy {
			top.Layout = relational.TopLayout(o, impliedShortLimit)
		}
	}
}

// UnnameTopLayout undoes [NameTopLayouts] for one operator.
func UnnameTopLayout(o *planv1.Operator) {
	if top := o.GetTop(); top.GetLayout() == relational.TopLayout(o, impliedShortLimit) {
		top.Layout = planv1.TopLayout_TOP_LAYOUT_UNSPECIFIED
	}
}

// completeScript makes a script of the definitions of views, which are all that release 0.4.0 has stored. They suffice if the job has only
// materialized views over one database.
func completeScript(p *planv1.Plan, script *holdfastv1.SqlScript) {
	database := lists.Find(p.Operators, func(o *planv1.Operator) bool { return o.GetGate() != nil }).GetGate().GetConnector()
	needsMore := func(o *planv1.Operator) bool {
		for _, c := range []*planv1.Connector{o.GetSource().GetConnector(), o.GetGate().GetConnector()} {
			if c != nil && (c.Name != logical.Postgres || !maps.Equal(c.Properties, database.GetProperties())) {
				return true
			}
		}
		return o.GetLookup() != nil || slices.ContainsFunc(o.GetGate().GetResults(), func(r *planv1.Result) bool { return !r.Owned })
	}
	if database != nil && !slices.ContainsFunc(p.Operators, needsMore) {
		script.Database = maps.Clone(database.Properties)
		script.Text = fmt.Sprintf("SET TIME ZONE '%s';\n%s", strings.ReplaceAll(p.GetSession().GetTimeZone(), "'", "''"), script.Definitions)
	}
}

// FormsSetting chose the release in whose forms a new job read and wrote topics and files. Stored scripts may still have it.
const FormsSetting = "sql.forms"

// CheckForms refuses a value of FormsSetting that does not stand for today's forms. The value is empty if there is none.
func CheckForms(value string) error {
	if value == "" || value == "0.5.0" {
		return nil
	}
	return fmt.Errorf(`%s can no longer be %.40q; remove the setting. An existing job keeps its forms. For a new job, give the targets `+
		`the options "json.decimals" 'string' and "key.format" 'json', and declare the types of columns in files`, FormsSetting, value)
}
