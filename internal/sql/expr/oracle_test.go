//go:build full

package expr_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestOracle_Expressions(t *testing.T) {
	eachDatabase(t, func(t *testing.T, d *database) {
		verdicts := d.compareAll(t, *expressions, d.next)
		if !t.Failed() && verdicts[equal] < *expressions*6/10 {
			t.Errorf("want values for at least 60%% of the expressions, got %v", verdicts)
		}
		t.Run("views", d.checkViews)
		t.Run("containers", d.checkContainers)
		t.Run("patterns", d.checkPatterns)
		t.Run("alphabet", d.checkAlphabet)
	})
}

// TestOracle_State compares what operators store: keys, rows and accumulators.
func TestOracle_State(t *testing.T) {
	d := openDatabase(t, postgrestest.Start(t), 0, settings("c", "C", "Europe/Berlin", "MDY"))
	for range max(*expressions/1000, 1) {
		for kind := boolean; kind <= enum; kind++ {
			d.checkKeys(t, &planv1.SortKey{Type: typeOf(kind), Descending: d.oneIn(2), NullsFirst: d.oneIn(2)})
		}
	}
	for kind := boolean; kind <= enum; kind++ {
		d.checkKeys(t, &planv1.SortKey{Type: value.ArrayOf(typeOf(kind)), Descending: d.oneIn(2), NullsFirst: d.oneIn(2)})
	}
	d.checkPowers(t)
	d.checkVarianceLimits(t)
	for range max(*expressions/50, 1) {
		for _, o := range expr.Overloads() {
			if expr.IsAggregate(o.Name) && !expr.IsCollection(o.Name) && !t.Failed() {
				d.checkAggregate(t, o.Name, typeOf(max(o.Parameters[0], boolean)))
			}
		}
	}
}
