package relationaltest

import (
	"slices"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Amend continues the job with a plan that has the same operators, and gives its tables the new columns. It must follow a checkpoint.
func (j *Job) Amend(p *planv1.Plan) error {
	for gate, o := range j.plan.GetOperators() {
		for i, r := range o.GetGate().GetResults() {
			j.tables[j.tableName(gate, i)].reshape(r.Columns, p.Operators[gate].GetGate().Results[i].Columns)
		}
	}
	j.keepTimes()
	return j.TakeOver(p)
}

func (t table) reshape(was, now []*planv1.Column) {
	for _, rows := range t {
		for n, row := range rows {
			rows[n].values = make([]*string, len(now))
			for i, c := range now {
				if old := slices.IndexFunc(was, func(other *planv1.Column) bool { return other.Name == c.Name }); old >= 0 {
					rows[n].values[i] = row.values[old]
				}
			}
		}
	}
}
