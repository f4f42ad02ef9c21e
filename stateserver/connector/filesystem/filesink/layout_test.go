package filesink_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// K13: _SUCCESS follows the watermark, also in an hour that the zone repeats and across a new version. A late row still gets a file.
func (r root) success(t *testing.T) {
	sink, dir := r.sink("partition-by", "hour(at)", "time-zone", "Europe/Berlin")
	step := func(watermark string, complete int, values ...string) {
		t.Helper()
		at, err := time.Parse(time.RFC3339, watermark)
		require.NoError(t, err)
		sink.Log = publishtest.NewLog(sink.ID + "x")
		sink.Complete(t, publishtest.Rows(values...))
		sink.Change(func(s *publish.Sequence) { s.Units[0].Watermark = new(at.UnixMilli()) })
		sink.Publish(t)
		sink.AwaitPublished(t, 1)
		if got := glob(t, dir+"/date=2026-10-25/hour=0[12]/_SUCCESS"); len(got) != complete {
			t.Fatalf("at %s these partitions are complete: %q; want %d", watermark, got, complete)
		}
	}
	step("2026-10-25T01:59:59.998+02:00", 0, `{"at":"2026-10-24T23:30:00Z"}`, `{"at":"2026-10-25T02:10:00+02:00"}`)
	step("2026-10-25T02:30:00+01:00", 1, `{"at":"2026-10-25T12:00:00"}`)
	step("2026-10-25T02:59:59.999+01:00", 2, `{"at":"2026-10-25T01:05:00+02:00"}`)
	if got := lines(t, dir+"/date=2026-10-25/hour=01/part-*"); len(got) != 2 {
		t.Errorf("the first hour has %q, want its row and the late one", got)
	}
}

// K13: checkpoints make no files. Size, age and the end of the job do.
func TestRolling_WaitsForSizeAgeOrEnd(t *testing.T) {
	for name, roll := range map[string]func(publishtest.Connected){
		"size": func(c publishtest.Connected) {
			c.Complete(t, publishtest.Rows(`{"text":"`+strings.Repeat("x", 4096)+`"}`))
		},
		"end": func(c publishtest.Connected) { c.Change(func(s *publish.Sequence) { s.Urgent = true }) },
		"age": func(c publishtest.Connected) {
			a := c.Assign()
			c.Change(func(s *publish.Sequence) {
				s.Units = slices.Clone(s.Units)
				s.Units[0].Completed = time.Now().Add(200*time.Millisecond - time.Hour)
			})
			c.Start(t, a, publishtest.Order{})
		},
	} {
		sink, dir := local(t).sink(rollover, "1 h", "sink.rolling-policy.file-size", "4 kb")
		p := sink.Publish(t)
		await.Until(t, publishtest.Patience, "the sink to open", func() bool { return sink.State().Opened })
		for range 5 {
			rounds := p.Met(crashpoint.UnitCompleted)
			sink.Complete(t, publishtest.Rows(`{"id":1}`))
			await.Until(t, publishtest.Patience, "the publisher to see a unit", func() bool { return p.Met(crashpoint.UnitCompleted) > rounds })
		}
		roll(sink)
		sink.AwaitPublished(t, 5)
		if files := glob(t, dir+"/part-*"); len(files) != 1 {
			t.Errorf("%s: got the files %q, want one", name, files)
		}
	}
}

// K13: each partition gets one file, however many there are.
func TestPartitions_MayBeginWithAnUnderscore(t *testing.T) {
	sink, dir := local(t).sink("partition-by", "_p")
	sink.Publish(t)
	sink.Write(t, `{"_p":1,"id":2}`)
	if got := fmt.Sprint(lines(t, dir+"/_p=1/*")); got != `[{"id":2}]` {
		t.Errorf("the partition has %s, want the row", got)
	}
}

func TestPartitions_MoreThanOpenFiles(t *testing.T) {
	const partitions = 64*64 + 70
	sink, dir := local(t).sink("partition-by", "p")
	var values []string
	for i := range 2 * partitions {
		values = append(values, fmt.Sprintf(`{"p":%d,"id":%d}`, i%partitions, i))
	}
	sink.Publish(t)
	sink.Write(t, values...)
	for p := range partitions {
		pattern := fmt.Sprintf("%s/p=%d/*", dir, p)
		if got, want := fmt.Sprint(lines(t, pattern)), fmt.Sprintf(`[{"id":%d} {"id":%d}]`, p, p+partitions); got != want || len(glob(t, pattern)) != 1 {
			t.Fatalf("partition %d has %s in %q, want %s in one file", p, got, glob(t, pattern), want)
		}
	}
}

func TestPartitions_MistakesAreRefused(t *testing.T) {
	for by, want := range map[string]string{"contry": "did you mean country", "date(date)": `would hide the column "date"`, "hour, hour(date)": `would hide the column "hour"`} {
		sink, dir := local(t).sink("partition-by", by)
		sink.Publish(t)
		sink.Complete(t, publishtest.Rows(`{"country":"DE","hour":3,"date":"2026-03-29T10:30:00Z"}`))
		sink.AwaitProblem(t, want)
		if files := glob(t, dir+"/*=*"); len(files) > 0 {
			t.Errorf("%s: got the directories %q", by, files)
		}
	}
}

func TestPartitions_OrdinaryLayoutsAreNoMistakes(t *testing.T) {
	const row, null = `{"id":1,"city":"","date":"2026-03-29"}`, "/city=__HIVE_DEFAULT_PARTITION__"
	for _, c := range [][]string{
		{null, row, "partition-by", "city"},
		{null, `{"id":1}`, "partition-by", "city", "columns", "id INT, city STRING"},
		{"/date=2026-03-29", row, "partition-by", "date(date)"},
	} {
		sink, dir := local(t).sink(c[2:]...)
		sink.Publish(t)
		sink.Write(t, c[1])
		if files := glob(t, dir+c[0]+"/part-*"); len(files) != 1 {
			t.Errorf("%q: got the files %q", c, files)
		}
	}
	sink, dir := local(t).sink("partition-by", "city")
	require.NoError(t, errors.Join(os.MkdirAll(dir+"/city=Bonn", 0o700), os.WriteFile(dir+"/city=Bonn/part-0.jsonl", []byte("{}"), 0o600)))
	sink.Publish(t)
	sink.Write(t, `{"id":1}`) // an earlier run has had the column
}

func TestPartitions_ProblemShowsNoValue(t *testing.T) {
	sink, dir := local(t).sink("partition-by", "card")
	require.NoError(t, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/card=private", nil, 0o600)))
	sink.Publish(t)
	sink.Complete(t, publishtest.Rows(`{"id":1,"card":"private"}`))
	sink.AwaitProblem(t, "not a directory")
	if all := fmt.Sprint(sink.Problems()); strings.Contains(all, "private") {
		t.Errorf("a problem has the value: %s", all)
	}
}
