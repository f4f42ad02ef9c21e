package console

import (
	"net/url"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// peekWaitMs is how long the page waits for emitted records.
const peekWaitMs = 3000

func (j *job) recordsPath(operator string) string {
	return j.path + "/records?operator=" + url.QueryEscape(operator)
}

// recordsPage samples records once per request, so that a forgotten browser tab puts no load on the job.
func recordsPage(j *job, p *page) error {
	p.Live = false
	if err := j.mayRead("records"); err != nil {
		return err
	}
	operator := strings.ToValidUTF8(j.query("operator"), "?")
	chooser := block{Title: "Look at records", Form: &form{Path: j.path + "/records", Submit: "Take a sample", Tone: primary, Fields: []field{j.operatorField(operator)}}}
	if operator == "" {
		chooser.Note = "A sample has the records that the operator emits next, and its newest late and failed records."
		p.add(chooser)
		return nil
	}
	p.add(chooser)
	answer, err := askWithin(j.visit, longWait, j.jobs.Peek, &holdfastv1.PeekRequest{Job: j.id(), Operator: operator, WaitMs: new(uint32(peekWaitMs))})
	if err != nil {
		return err
	}
	for _, note := range answer.GetNotes() {
		p.say(warn, sentence(note))
	}
	p.add(
		sampleTable("Emitted by "+plain(operator), "No record was emitted within "+span(peekWaitMs)+".", answer.GetEmitted()).card(),
		sampleTable("Late records", "The nodes have no late record of this operator.", answer.GetLate()).card(),
		sampleTable("Failed records", "The nodes have no failed record of this operator.", answer.GetFailed()).card(),
	)
	return nil
}

// operatorField returns a form field for choosing an operator, or one of the functions that share an operator.
func (j *job) operatorField(chosen string) field {
	f := field{Kind: "select", Name: "operator", Label: "Operator", Value: chosen}
	functions := jobview.Functions(j.GetSubtasks())
	for _, o := range j.GetSpec().GetOperators() {
		if !jobview.IsDeadLetterSink(o) {
			f.Options = append(f.Options, option{Value: o.GetUid(), Text: plain(o.GetUid())})
		}
		for _, fused := range functions {
			if fused.OperatorUID == o.GetUid() && fused.Name != o.GetUid() {
				f.Options = append(f.Options, option{Value: fused.Name, Text: plain(o.GetUid() + " / " + fused.Name)})
			}
		}
	}
	return f
}

func sampleTable(name, empty string, samples []*holdfastv1.RecordSample) *table {
	t := newTable(name, empty, "Sampled", "Subtask", "Event time", "*Key", "*Value", "*Why")
	for _, s := range slices.Backward(samples) {
		t.add(text(clock(s.GetTimeMs())), number(s.GetSubtaskIndex()), known(s.TimestampMs, eventTime), code(s.GetKey()), code(s.GetValue()), text(lines(s.GetDetail())))
	}
	return t.compact()
}
