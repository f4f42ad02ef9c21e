package generated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// judge compares the results, the dead letters and the totals of a finished job with those of the reference.
func (x *run) judge() []string {
	results, resultsErr := x.read("out")
	letters, lettersErr := x.read("letters")
	lines, filesErr := x.readFiles()
	rows, tableErr := x.readTable()
	var d *holdfastv1.JobDescription
	describeErr := x.await("the job is not described", func(found *holdfastv1.JobDescription) bool { d = found; return true })
	if err := errors.Join(resultsErr, lettersErr, filesErr, tableErr, describeErr); err != nil {
		return []string{err.Error()}
	}
	for _, r := range results {
		lines = append(lines, string(r.Value))
	}
	problems := slices.Concat(x.compareResults(rows, lines), x.judgeLetters(letters), x.judgeTotals(d.GetTotals()), x.violations)
	if len(problems) > 0 {
		problems = append(problems, x.condition()[min(2, len(x.condition())):])
	}
	return problems
}

// read returns the committed records of one of the job's topics.
func (x *run) read(suffix string) (records []*kgo.Record, err error) {
	end := x.kafka.PartitionInfo(x.topic(suffix), 0).HighWatermark
	if end == 0 {
		return nil, nil
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(x.brokers()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{x.topic(suffix): {0: kgo.NewOffset().At(0)}}))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), x.Patience)
	defer cancel()
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read %s at offset %d of %d: %w", x.topic(suffix), next, end, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		})
	}
	return records, nil
}

// judgeLetters checks that there is one letter for each unit that was set aside, and that it has what is needed to replay the unit.
func (x *run) judgeLetters(letters []*kgo.Record) (problems []string) {
	if int64(len(letters)) != x.want.DeadLettered {
		problems = append(problems, fmt.Sprintf("%d dead letters, want %d", len(letters), x.want.DeadLettered))
	}
	for _, letter := range letters {
		headers := map[string]string{}
		for _, h := range letter.Headers {
			headers[h.Key] = string(h.Value)
		}
		unit := headers["__holdfast.errors.unit"]
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(letter.Value, &fields) // the value of a record is no JSON
		complete := map[string]bool{
			"record": x.isInput(string(letter.Value)) || headers["__holdfast.errors.from"] != "" && len(letter.Value) > 0,
			"window": fields["key"] != nil && fields["window"] != nil && (fields["result"] != nil || fields["values"] != nil || fields["accumulators"] != nil),
			"pair":   fields["key"] != nil && fields["left"] != nil && fields["right"] != nil,
			"value":  fields["key"] != nil && fields["value"] != nil,
			"timer":  fields["key"] != nil && fields["timer"] != nil,
		}
		if !complete[unit] {
			return append(problems, fmt.Sprintf("a dead letter of the unit %q cannot be replayed: its value is %q", unit, letter.Value))
		}
	}
	return problems
}

func (x *run) isInput(value string) bool {
	return slices.ContainsFunc(x.Rounds, func(round job.Round) bool {
		return slices.ContainsFunc(round.Records, func(r job.Record) bool { return r.Value() == value || r.Row() == value })
	})
}

// judgeTotals compares failures as sums, because clients of the simple mode make one operator of several functions.
func (x *run) judgeTotals(totals []*holdfastv1.OperatorTotals) (problems []string) {
	expect := func(what string, got uint64, want int64) {
		if int64(got) != want {
			problems = append(problems, fmt.Sprintf("the totals have %d %s, want %d", got, what, want))
		}
	}
	var skipped, deadLettered, revised uint64
	of := map[string]*holdfastv1.OperatorTotals{}
	for _, t := range totals {
		of[t.GetOperatorUid()] = t
		skipped, deadLettered, revised = skipped+t.GetSkipped(), deadLettered+t.GetDeadLettered(), revised+t.GetRevised()
	}
	expect("skipped", skipped, x.want.Skipped)
	expect("dead-lettered", deadLettered, x.want.DeadLettered)
	// The clock causes no revision without a table. With one, a session still takes records while the watermark is at its last millisecond.
	revises := func(n job.Node) bool {
		return n.Lateness+n.Early > 0 || x.Job.Table && (x.Job.Hasty || n.Gap > 0 && !x.Job.Strict)
	}
	if !slices.ContainsFunc(x.Job.Nodes, revises) {
		expect("revised results", revised, 0)
	}
	if !x.Job.Table {
		expect("records written", of["out"].GetRecordsOut(), int64(len(x.want.Lines)))
	}
	for _, n := range x.Job.Nodes {
		expect("late records at "+n.ID, of[n.ID].GetLate(), x.want.Late[n.ID])
		expect("records in the late output of "+n.ID, of[n.ID].GetLateEmitted(), x.want.LateEmitted[n.ID])
		if n.Kind == job.Source {
			var written int64
			for _, records := range x.written[x.topic(n.ID)] {
				written += records
			}
			expect("records read by "+n.ID, of[n.ID].GetRecordsIn(), written)
		}
	}
	return problems
}
