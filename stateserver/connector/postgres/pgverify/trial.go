package pgverify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// maxWaits limits how often a comparison waits for one view.
	maxWaits = 3
	// A wait may take waitLimit, and also restFactor times as long as the query, which may have to rest after its last run.
	waitLimit, restFactor = time.Minute, 30
)

// A trial compares one declared view with its query. The verdict is right, wrong or undecided.
type trial struct {
	*Comparison
	declared DeclaredView
	view     View
	freedoms
	// `numbered` has the indexes of the columns that number the rows in no order.
	numbered map[int]bool
	// isAtPosition is set if the table must equal the answer at the comparison's position.
	isAtPosition bool
	// `took` is the time of the first comparison.
	took time.Duration
}

func differs(r *holdfastv1.VerifiedView) bool { return r.Missing+r.Extra > 0 }

// atPosition compares the first snapshots. It returns nil if a difference may come from the time at which the view was computed.
func (t *trial) atPosition(ctx context.Context) (*holdfastv1.VerifiedView, error) {
	if obstacle, err := t.inspect(ctx); obstacle != "" || err != nil {
		return &holdfastv1.VerifiedView{Obstacle: obstacle}, err
	}
	if t.isAtPosition {
		return t.judgeStrictly(ctx)
	}
	began := time.Now()
	report, err := t.compare(ctx, t.view, tolerance{})
	t.took = time.Since(began)
	if err != nil || differs(report) {
		return nil, err
	}
	return report, nil
}

// judgeStrictly is judge for a view that has a position. As for a script, its rows differ even if ties may explain that.
func (t *trial) judgeStrictly(ctx context.Context) (*holdfastv1.VerifiedView, error) {
	report, err := t.judge(ctx, nil)
	if err == nil && report.Obstacle != "" {
		report.Caveats = append(report.Caveats, report.Obstacle)
		report.Obstacle = ""
	}
	return report, err
}

// judge compares the present snapshots without some columns. While they differ, it tolerates one more freedom of the query.
func (t *trial) judge(ctx context.Context, skipped map[int]bool) (*holdfastv1.VerifiedView, error) {
	allowed := tolerance{skipped: skipped}
	report, err := t.compare(ctx, t.view, allowed)
	var notes []string
	var withNumbers *holdfastv1.VerifiedView
	if len(skipped) > 0 {
		notes = append(notes, "these columns change from one run of the query to the next, and were left out: "+t.namesOf(skipped))
	}
	if err == nil && differs(report) && len(t.numbered) > 0 {
		withNumbers = report
		allowed = t.withoutNumbers(allowed)
		report, err = t.compare(ctx, t.view, allowed)
		notes = append(notes, "the query numbers its rows in no order, so which row has which number was not compared: "+t.namesOf(t.numbered))
	}
	if err == nil && differs(report) && t.floats {
		allowed.floats = true
		report, err = t.compare(ctx, t.view, allowed)
		notes = append(notes, "the query sums floats, whose rounding depends on their order; 7 digits were compared, and 3 of a real")
	}
	if err == nil && differs(report) && t.lists {
		ordered := report
		allowed.lists = true
		report, err = t.compare(ctx, t.view, allowed)
		if err == nil && !differs(report) && !t.unorderedLists {
			ordered.Obstacle = "only the order within lists differs, which is right if their ORDER BY has ties; add a unique column to it"
			return ordered, nil
		}
		notes = append(notes, "the query collects rows in lists, whose order was not compared")
	}
	if err == nil && !differs(report) && withNumbers != nil {
		if isSame, err := t.haveSameNumbers(ctx); err != nil || !isSame {
			withNumbers.Obstacle = "only the numbers of its rows differ, which is right if the query drops or repeats rows after row_number()"
			return withNumbers, err
		}
	}
	report.Caveats = notes
	if differs(report) {
		t.doubt(report)
	}
	return report, err
}

// doubt says why differing rows need not be wrong.
func (t *trial) doubt(report *holdfastv1.VerifiedView) {
	const ties = "the query depends on an order, and among tied rows PostgreSQL may choose differently"
	switch {
	case t.chance:
		report.Obstacle = "its rows depend on chance"
	case t.ties && report.Missing == report.Extra:
		report.Obstacle = ties + "; if its order has no ties, these rows are wrong"
	case t.ties:
		report.Caveats = append(report.Caveats, ties)
	}
}

func (t *trial) namesOf(columns map[int]bool) string {
	return lists.Join(slices.Sorted(maps.Keys(columns)), ", ", func(i int) string { return t.view.Columns[i].Name })
}

// betweenRuns judges a view whose rows belong to an unknown moment. The first round does not wait, so it can only find the view right.
// A row may come and go within one round, so a view is wrong only if two rounds that have waited show the same differences.
func (t *trial) betweenRuns(ctx context.Context) (*holdfastv1.VerifiedView, error) {
	var previous *holdfastv1.VerifiedView
	for waits := range maxWaits + 1 {
		report, err := t.round(ctx, waits > 0)
		switch {
		case err != nil:
			return nil, err
		case report != nil && !differs(report):
			if waits > 0 {
				report.Caveats = append(report.Caveats, "it was behind, so it was brought up to date and compared later")
			}
			return report, nil
		case t.declared.IsOnDemand:
			report = cmp.Or(report, &holdfastv1.VerifiedView{})
			report.Obstacle = "it is refreshed only on demand, so it may have an earlier answer; call holdfast.refresh_view first"
			return report, nil
		case waits == 0:
			continue
		case report != nil && (report.Obstacle != "" || previous != nil && haveSameDifferences(report, previous)):
			return report, nil
		}
		previous = report
	}
	if t.chance {
		return &holdfastv1.VerifiedView{Obstacle: "its rows depend on chance"}, nil
	}
	return &holdfastv1.VerifiedView{Obstacle: "the answer to its query keeps changing, and its rows belong to no known moment; try again at a quiet time"}, nil
}

func haveSameDifferences(a, b *holdfastv1.VerifiedView) bool {
	isSame := func(a, b *holdfastv1.DifferingRow) bool { return a.Extra == b.Extra && a.Text == b.Text }
	return a.Missing == b.Missing && a.Extra == b.Extra && slices.EqualFunc(a.Differences, b.Differences, isSame)
}

// round runs the query before and after it reads the table. It returns nil if those two answers have too little in common.
func (t *trial) round(ctx context.Context, waits bool) (*holdfastv1.VerifiedView, error) {
	if err := restart(ctx, t.views, ""); err != nil {
		return nil, err
	}
	before, err := t.answer(ctx)
	if err == nil && waits {
		err = t.wait(ctx)
	}
	if err != nil {
		return nil, err
	}
	stored, err := t.digestOf(ctx, t.view, t.views, nil, t.view.stored(), tolerance{})
	if err != nil {
		return nil, err
	}
	if stored.Whole == before.Whole {
		return &holdfastv1.VerifiedView{Rows: stored.Rows}, nil
	}
	after, err := t.answer(ctx)
	if err != nil {
		return nil, err
	}
	changed := map[int]bool{}
	for i := range min(len(before.Columns), len(after.Columns)) {
		if before.Columns[i] != after.Columns[i] {
			changed[i] = true
		}
	}
	switch {
	case stored.Whole == after.Whole:
		return &holdfastv1.VerifiedView{Rows: stored.Rows}, nil
	case before.Rows != after.Rows || len(changed) == len(t.view.Columns) || len(changed) > 0 && !t.clock && !t.chance:
		return nil, nil
	}
	return t.judge(ctx, changed)
}

// `answer` runs the query in a new snapshot.
func (t *trial) answer(ctx context.Context) (digest, error) {
	if err := restart(ctx, t.tables, ""); err != nil {
		return digest{}, err
	}
	return t.digestOf(ctx, t.view, t.tables, t.view.Setup, t.view.Query, tolerance{floats: t.floats, lists: t.lists})
}

// wait lets the view catch up. Meanwhile neither session has a transaction that has written, for which the job might wait.
func (t *trial) wait(ctx context.Context) error {
	if err := cmp.Or(restart(ctx, t.tables, ""), t.views.Exec(ctx, "ROLLBACK; BEGIN ISOLATION LEVEL READ COMMITTED").Close()); err != nil {
		return err
	}
	name, limit := postgres.QualifiedName(t.view.Schema, t.view.Name), waitLimit+restFactor*t.took
	if _, err := pgquery.Ask(ctx, t.views, "SELECT holdfast.wait($1::text, $2::interval)", name, fmt.Sprint(limit.Milliseconds(), " ms")); err != nil {
		return err
	}
	return restart(ctx, t.views, "")
}
