//go:build full

package postgres_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// stamped returns the row of a provisional result. The origin's number is also the result's time.
func stamped(origin byte, version uint64, id, n int) *holdfastv1.OutputBatch {
	return withStamp(publishtest.Rows(fmt.Sprintf(`{"id":%d,"n":%d}`, id, n)), stamp.Stamp{Origin: stamp.Origin{origin}, Version: version})
}

func withdrawal(origin byte, version uint64) *holdfastv1.OutputBatch {
	empty := &holdfastv1.OutputBatch{KeyLengths: []uint32{0}, ValueLengths: []uint32{0}, TimestampsMs: []int64{0}}
	return withStamp(empty, stamp.Stamp{Origin: stamp.Origin{origin}, Version: version, Withdrawal: true})
}

func withStamp(b *holdfastv1.OutputBatch, s stamp.Stamp) *holdfastv1.OutputBatch {
	row := stamp.Row{Stamp: s, Time: int64(s.Origin[0]), FinalAt: int64(s.Origin[0])}
	b.Headers = []*holdfastv1.OutputHeaders{{Headers: []*holdfastv1.OutputHeader{{Key: stamp.Header, Value: row.Append(nil)}}}}
	return b
}

// step is the output of one checkpoint, and the table after it.
type step struct {
	output   []*holdfastv1.OutputBatch
	inFlight bool
	dataTime int64
	want     []string
}

func output(batches ...*holdfastv1.OutputBatch) []*holdfastv1.OutputBatch { return batches }

func TestU4_UpsertsTakeWithdrawals(t *testing.T) {
	d := start(t)
	for name, steps := range map[string][]step{
		"a row that is not replaced is deleted": {
			{output: output(stamped(1, 1, 7, 1)), want: []string{"7|1"}},
			{output: output(stamped(1, 2, 8, 2), withdrawal(1, 1)), want: []string{"8|2"}},
			{output: output(withdrawal(1, 2))},
		},
		"the replacement is still in flight": {
			{output: output(stamped(1, 1, 7, 1), stamped(2, 1, 8, 1)), want: []string{"7|1", "8|1"}},
			{output: output(withdrawal(1, 1), withdrawal(2, 1)), inFlight: true, want: []string{"7|1", "8|1"}},
			{output: output(stamped(1, 2, 7, 2)), inFlight: true, want: []string{"7|2", "8|1"}},
			{want: []string{"7|2"}},
		},
		"an old version comes last": {
			{output: output(stamped(1, 2, 7, 2), withdrawal(1, 1)), want: []string{"7|2"}},
			{output: output(stamped(1, 1, 7, 1), withdrawal(1, 1)), want: []string{"7|2"}},
		},
		"two windows write one key": {
			{output: output(stamped(1, 1, 7, 1), stamped(2, 2, 7, 20)), want: []string{"7|20"}},
			{output: output(stamped(1, 3, 7, 2), withdrawal(1, 2)), want: []string{"7|20"}},
			{output: output(withdrawal(2, 4)), want: []string{"7|2"}},
		},
		"a final row has taken the key": {
			{output: output(stamped(1, 1, 7, 1)), want: []string{"7|1"}},
			{output: output(publishtest.Rows(`{"id":7,"n":5}`), withdrawal(1, 1)), want: []string{"7|5"}},
		},
		"a final row of an earlier commit comes back": {
			{output: output(publishtest.Rows(`{"id":7,"n":5}`)), want: []string{"7|5"}},
			{output: output(stamped(1, 1, 6, 1), stamped(1, 1, 7, 1)), want: []string{"6|1", "7|1"}},
			{output: output(stamped(1, 2, 7, 2), withdrawal(1, 1)), want: []string{"7|2"}},
			{output: output(withdrawal(1, 2)), want: []string{"7|5"}},
		},
		"final rows of the same commit come back": {
			{
				output: output(publishtest.Rows(`{"id":7,"n":5}`), stamped(1, 1, 7, 1), publishtest.Rows(`{"id":8,"n":6}`), stamped(1, 1, 8, 1)),
				want:   []string{"7|1", "8|1"},
			},
			{output: output(withdrawal(1, 1)), want: []string{"7|5", "8|6"}},
		},
		"the newest row that has become final comes back": {
			{output: output(publishtest.Rows(`{"id":7,"n":5}`), stamped(1, 1, 7, 1), stamped(2, 1, 7, 2), stamped(3, 1, 7, 3)), want: []string{"7|3"}},
			{dataTime: 2, want: []string{"7|3"}},
			{output: output(withdrawal(3, 1)), dataTime: 2, want: []string{"7|2"}},
		},
		"a row that has become final is forgotten": {
			{output: output(stamped(1, 1, 7, 1), stamped(3, 1, 8, 1)), want: []string{"7|1", "8|1"}},
			{dataTime: 2, want: []string{"7|1", "8|1"}},
			{output: output(withdrawal(1, 1), withdrawal(3, 1)), want: []string{"7|1"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			table := fmt.Sprint("t", tables.Add(1))
			d.Query(t, "CREATE TABLE "+table+" (id int PRIMARY KEY, n int NOT NULL)")
			sink := d.sink(table, "key", "id")
			sink.Publish(t)
			for _, s := range steps {
				unit := sink.CompleteWith(t, func(u *publish.Unit) { u.InFlight, u.Watermark = s.inFlight, &s.dataTime }, s.output...)
				sink.AwaitPublished(t, unit.ID)
				d.expect(t, "TABLE "+table+" ORDER BY id", s.want...)
			}
		})
	}
}

func TestU4_ACoveredRowComesBackAsItWas(t *testing.T) {
	d := start(t)
	d.Query(t, `CREATE TYPE mood AS ENUM ('ok');
		CREATE TABLE t (id mood PRIMARY KEY, data bytea, doc jsonb, tags text[], at timestamptz, ratio float8, empty text, missing text, other int);
		INSERT INTO t VALUES ('ok', '\x00ff', '"ä"', '{"a\"",NULL}', '2026-01-01 00:00:00.000001Z', 0.1::float8 + 0.2, '', NULL, 4)`)
	const query = "SELECT t::text FROM t"
	before := d.Query(t, query)
	sink := d.sink("t", "key", "id")
	sink.Policy = publish.Policy{Action: holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER, Share: 1}
	sink.Publish(t)
	provisional := func(id string) *holdfastv1.OutputBatch {
		row := `{"id":"` + id + `","data":null,"doc":1,"tags":[],"at":null,"ratio":1,"empty":"x","missing":"x"}`
		return withStamp(publishtest.Rows(row), stamp.Stamp{Origin: stamp.Origin{1}, Version: 1})
	}
	sink.Complete(t, provisional("no mood"), provisional("ok"))
	sink.AwaitPublished(t, 1)
	d.expect(t, "SELECT missing FROM t", "x")
	sink.Complete(t, withdrawal(1, 1))
	sink.AwaitPublished(t, 2)
	d.expect(t, query, before...)
	d.expect(t, "SELECT count(*) FROM holdfast_provisional", "0")
}

func TestLedger_ASinkStopsUntilItHasTheTable(t *testing.T) {
	d := start(t)
	d.Query(t, "CREATE TABLE t (id int PRIMARY KEY, n int)")
	sink := d.sink("t", "key", "id")
	sink.Publish(t)
	sink.Write(t, `{"id":0,"n":0}`)
	d.Query(t, "RESET ROLE; ALTER DATABASE shop OWNER TO postgres; REVOKE CREATE ON SCHEMA public FROM PUBLIC, app")
	sink.Complete(t, stamped(1, 1, 1, 1))
	sink.AwaitProblem(t, "CREATE TABLE IF NOT EXISTS holdfast_provisional")
	d.expect(t, "SELECT id FROM t", "0")
	d.Query(t, "RESET ROLE; GRANT CREATE ON SCHEMA public TO app")
	sink.Complete(t, withdrawal(1, 1))
	sink.AwaitPublished(t, 3)
	d.expect(t, "SELECT id FROM t", "0")
}
