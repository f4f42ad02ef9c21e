//go:build full

package sources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// minutePair has the minutes of two joined values. A missing value has the minute 0.
type minutePair struct {
	L int64 `json:"l"`
	R int64 `json:"r"`
}

func pairOfMinutes(l, r *order) (minutePair, error) {
	return minutePair{cmp.Or(l, &order{}).At / 60_000, cmp.Or(r, &order{}).At / 60_000}, nil
}

// joinFiles adds files with the given minutes to two inputs, and begins a program that joins those inputs.
func (r *rig) joinFiles(kind string, run int, lefts, rights []int) *holdfast.DataStream[minutePair] {
	r.newProgram()
	r.env.SetParallelism(1 + run%2)
	read := func(name string, minutes []int) *holdfast.DataStream[order] {
		var rows []string
		for _, minute := range minutes {
			rows = append(rows, fmt.Sprint("ann,", minute*60_000))
		}
		if rows != nil {
			r.write(fmt.Sprint(name, run, ".csv"), rows...)
		}
		return holdfast.FromSource(r.env, name, r.files(name+"*").WithEventTime("at"), holdfast.FromRow[order])
	}
	left, right := holdfast.KeyBy(read("left", lefts), customer), read("right", rights)
	how := holdfast.InnerJoin(func(l, r order) (minutePair, error) { return pairOfMinutes(&l, &r) })
	kind, full := strings.CutPrefix(kind, "full ")
	if full {
		how = holdfast.FullJoin(pairOfMinutes)
	}
	switch kind {
	case "as-of":
		return holdfast.TableJoinAsOf(left, holdfast.RowsAsTable(right, "rows", customer), "join", how)
	case "table":
		return holdfast.TableJoin(left, holdfast.RowsAsTable(right, "rows", customer), "join", how)
	case "window":
		return holdfast.WindowJoin(left, holdfast.KeyBy(right, customer), "join", holdfast.TumblingEventTimeWindows(10*time.Minute), how)
	}
	return holdfast.IntervalJoin(left, holdfast.KeyBy(right, customer), "join", holdfast.Interval{Upper: 5 * time.Minute}, how)
}

// Rule U10, for consumers that cannot withdraw.
func TestFiles_ANextRunOfAJoinIsRightOrReported(t *testing.T) {
	type run struct {
		lefts, rights []int
		want          string
		reported      bool
	}
	for kind, runs := range map[string][]run{
		"as-of":         {{[]int{2}, []int{1, 50}, "{2 1}", false}, {[]int{4}, nil, "{4 1}", false}, {[]int{5}, []int{3}, "{5 3}", true}},
		"table":         {{[]int{2}, []int{1}, "{2 1}", false}, {[]int{4}, nil, "{4 1}", false}, {[]int{6}, []int{5}, "{6 5}", true}},
		"interval":      {{[]int{2}, []int{7, 20, 50}, "{2 7}", false}, {[]int{18}, nil, "{18 20}", false}, {[]int{1, 49}, nil, "{49 50}", true}},
		"full interval": {{[]int{2}, []int{1}, "{2 0},{0 1}", false}, {nil, []int{4}, "{2 4}", true}},
		"window":        {{[]int{2}, []int{1}, "{2 1}", false}, {[]int{3}, []int{4}, "{3 4}", true}},
	} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t)
			for i, run := range runs {
				r.joinFiles(kind, i, run.lefts, run.rights).PrintTo(r.out)
				r.finish(strings.Split(run.want, ",")...)
				if got := strings.Contains(r.log.String(), "n earlier run has"); got != run.reported {
					t.Errorf("run %d has a notice: %v, want %v", i+1, got, run.reported)
				}
			}
		})
	}
}

// Rules U8 and U10.
func TestFiles_ANextRunOfAJoinRevisesItsTable(t *testing.T) {
	r, db := newRig(t, func(cfg *daemon.Config) { cfg.Connector.AllowNoLogin = true }), postgrestest.Start(t)
	db.Query(t, "CREATE TABLE pairs (l bigint, r bigint, PRIMARY KEY (l, r))")
	for i, run := range [][2][]int{{{11}, {1, 25, 50}}, {{22}, {12}}} {
		pairs := r.joinFiles("full interval", i, run[0], run[1])
		holdfast.SinkTo(pairs, "out", postgres.NewSink(db.URL(), "pairs").With("username", "postgres").WithKey("l", "r"), holdfast.ToRow[minutePair])
		r.finish()
	}
	want := []string{"0 1", "0 50", "11 12", "22 25"}
	if got := db.Query(t, "SELECT concat_ws(' ', l, r) FROM pairs ORDER BY l, r"); !slices.Equal(got, want) {
		t.Errorf("the table has %q, want %q", got, want)
	}
}
