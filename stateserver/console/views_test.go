package console

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// jobWithViews returns a job in which each view aggregates the table `orders`. The last view has failed.
func jobWithViews(t *testing.T, names ...string) *holdfastv1.JobDescription {
	d := &holdfastv1.JobDescription{Summary: &holdfastv1.JobSummary{JobId: "1", Name: "shop", Results: &holdfastv1.ResultStatus{}}, Spec: &holdfastv1.JobSpec{}}
	add := func(uid string, planned *planv1.Operator, inputs ...string) *holdfastv1.Operator {
		plan, err := proto.Marshal(planned)
		require.NoError(t, err)
		o := &holdfastv1.Operator{Uid: uid, Parallelism: 1, Sql: &holdfastv1.SqlOperator{Plan: plan}}
		for _, in := range inputs {
			o.Inputs = append(o.Inputs, &holdfastv1.OperatorInput{OperatorUid: in, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH})
		}
		d.Spec.Operators = append(d.Spec.Operators, o)
		return o
	}
	add("source-1", nil).Source = &holdfastv1.SourceSpec{Connector: "postgres"}
	add("table-1", nil, "source-1").Sql.Description = "the current rows of orders"
	gate, results := &planv1.Operator{Kind: &planv1.Operator_Gate{Gate: &planv1.Gate{}}}, d.Summary.Results
	var inputs []string
	for i, name := range names {
		inputs = append(inputs, add(fmt.Sprint("aggregate-", i), &planv1.Operator{Kind: &planv1.Operator_Aggregate{}}, "table-1").Uid)
		gate.Inputs = append(gate.Inputs, &planv1.Input{Side: uint32(i)})
		gate.GetGate().Results = append(gate.GetGate().Results, &planv1.Result{Schema: "public", Name: name})
		results.Views = append(results.Views, &holdfastv1.ViewStatus{Name: "public." + name, Mode: "incremental", State: "current", TableBytes: 3 << 20})
	}
	results.Views[len(names)-1].State = "failed"
	add("gate-1", gate, inputs...).Sink = &holdfastv1.SinkSpec{Connector: "postgres", Topics: names}
	return d
}

func TestViews_GraphHasTheirNames(t *testing.T) {
	r, d := startRig(t), jobWithViews(t, "revenue")
	r.set("JobService/Describe", &holdfastv1.DescribeResponse{Job: d})
	for _, want := range []string{"postgres → orders → revenue: aggregate → revenue", "FAILED", "incremental", "MiB", "only with the role read-state"} {
		r.want(r.get("/jobs/shop"), http.StatusOK, want)
	}
	r.change(func() {
		for _, o := range d.Spec.Operators {
			o.Sql.Plan = nil
		}
	})
	r.want(r.get("/jobs/shop"), http.StatusOK, "postgres → orders → aggregate-0 → revenue")
	r.want(r.get("/jobs/shop/views/public.revenue"), http.StatusOK, "you lack the role read-state")
}

func TestViews_ManyAreDrawnOneAtATime(t *testing.T) {
	names := []string{odd}
	for i := range 99 {
		names = append(names, fmt.Sprint("v", i))
	}
	r := startRig(t)
	r.set("JobService/Describe", &holdfastv1.DescribeResponse{Job: jobWithViews(t, names...)})
	r.want(r.get("/jobs/shop"), http.StatusOK, "1 of 100 views not current")
	r.want(r.get("/jobs/shop/views/public.v7"), http.StatusOK, "postgres → orders → aggregate → v7")
	r.want(r.get("/jobs/shop/operators/aggregate-8"), http.StatusOK, "postgres → orders → v7: aggregate")
	r.want(r.get("/jobs/shop/views/"+url.PathEscape("public."+odd)), http.StatusOK, odd)
	r.want(r.get("/jobs/shop/views/public.none"), http.StatusNotFound, "has no view")
}
