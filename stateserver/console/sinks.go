package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// `asks` reports whether a sink has lost its marker, so that the user must decide how to continue.
func asks(s *holdfastv1.SinkDescription) bool {
	return s.GetProblem().GetReason() == holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST
}

// targetNoun returns the user-facing noun for a sink's target.
func targetNoun(s *holdfastv1.SinkDescription) string {
	otherwise := "Target"
	if isKafka(s) {
		otherwise = "Topic"
	}
	return cmp.Or(traits.OfDescribedSink(s).GetTargetNoun(), otherwise)
}

func isKafka(s *holdfastv1.SinkDescription) bool { return !traits.OfDescribedSink(s).GetGathered() }

func sinkName(s *holdfastv1.SinkDescription) string {
	if !isKafka(s) {
		return plain(s.GetOperatorUid())
	}
	return fmt.Sprintf("%s/%d", plain(s.GetOperatorUid()), s.GetSubtaskIndex())
}

func guarantee(s *holdfastv1.SinkSpec) string {
	if g := s.GetDeliveryGuarantee(); g > holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE {
		return lowerWord(g, "DELIVERY_GUARANTEE_")
	}
	return "no guarantee"
}

// guaranteeTable says what each sink guarantees from end to end. Sinks of dead letters that guarantee the same share one row.
func (j *job) guaranteeTable() *table {
	t := newTable("Guarantees", "", "Sink", "Guarantee", "*Details")
	folded := map[string]bool{}
	for _, g := range j.GetGuarantees() {
		uid, line := g.GetOperatorUid(), g.GetText()
		sink := j.operatorLink(uid)
		if jobview.IsDeadLetterSink(j.chains.Operator(uid)) {
			sink, line = text("dead letters"), strings.ReplaceAll(line, "the sink "+uid, "their sink")
			if folded[line] {
				continue
			}
			folded[line] = true
		}
		verdict, details := line, ""
		if i := strings.IndexAny(line, ":,"); i >= 0 {
			verdict, details = line[:i], strings.TrimSpace(line[i+1:])
		}
		t.add(sink, badge(strings.ToUpper(verdict)), text(plain(details)))
	}
	return t.compact()
}

func sinkStatus(s *holdfastv1.SinkDescription) cell {
	switch {
	case asks(s):
		return cell{Text: "NEEDS A DECISION", Tone: bad}
	case s.GetProblem() != nil:
		return cell{Text: "STALLED", Tone: warn}
	case !s.GetOpened():
		return cell{Text: "NOT OPENED", Tone: quiet}
	}
	return cell{Text: "PUBLISHING", Tone: good}
}

func sinkFacts(s *holdfastv1.SinkDescription) []fact {
	waiting := fact{"Waiting", text(plural(s.GetRecords(), "record")).noted(fmt.Sprintf("%s, of %s", humanize.IBytes(s.GetBytes()), plural(s.GetUnits(), "checkpoint")))}
	if !isKafka(s) {
		return []fact{{targetNoun(s), code(strings.TrimSpace(s.GetUrl() + " " + strings.Join(s.GetTopics(), "")))}, waiting, {"Sink id", code(s.GetId())}}
	}
	return []fact{{"Topics", topics(s.GetTopics())}, {"Brokers", code(s.GetBootstrapServers())}, waiting, {"Transactional id", code(s.GetId())}}
}

func sinksPage(j *job, p *page) error {
	const mostProblems = 32
	t := newTable("Exactly-once sinks", "The job has none, or has ended and all its output is published.",
		"Sink", "Status", "*Target", "#Published checkpoint", "#Checkpoints waiting", "#Records waiting", "#Size waiting", "Node")
	var problems []block
	for _, s := range j.GetSinks() {
		name := text(sinkName(s))
		if s.GetBorder() > 0 {
			name.Note = fmt.Sprintf("of the job before, up to checkpoint %d", s.GetBorder())
		} else if s.GetRejectedRows() > 0 {
			name.Note = plural(s.GetRejectedRows(), "row") + " rejected"
		}
		t.add(name, sinkStatus(s), topics(s.GetTopics()), id(s.GetPublished()), number(s.GetUnits()), number(s.GetRecords()), text(humanize.IBytes(s.GetBytes())),
			text(nodeName(s.GetNodeName(), s.GetNodeId())))
		if s.GetProblem() != nil && len(problems) < mostProblems {
			problems = append(problems, block{Title: "Sink " + sinkName(s), Badge: sinkStatus(s), Text: sentence(s.GetProblem().GetMessage()), Facts: sinkFacts(s), Links: j.sinkButtons(s)})
		}
	}
	p.add(block{Title: t.Name, Table: t, Note: "Nodes publish output once its checkpoint is complete, even after the job has ended."})
	p.add(problems...)
	others := newTable("Sinks that the program writes itself", "", "*Sink", "*Writes")
	for _, o := range j.GetSpec().GetOperators() {
		if o.GetSink() != nil && o.GetSink().GetDeliveryGuarantee() != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			others.add(j.operatorLink(o.GetUid()), outside(o))
		}
	}
	if len(others.Rows) > 0 {
		p.add(others.card())
	}
	return nil
}

func (j *job) sinkButtons(s *holdfastv1.SinkDescription) (out []link) {
	button := func(a *action) {
		if j.may(access.Operate) {
			out = append(out, link{Text: a.button, Tone: a.tone, Path: j.path + "/actions/" + a.name + "?sink=" + url.QueryEscape(s.GetId())})
		}
	}
	if asks(s) {
		button(resolveAction)
		return out
	}
	if !traits.OfDescribedSink(s).GetInProgram() {
		button(redirectAction)
	}
	if s.GetUnits() > 0 {
		button(discardAction)
	}
	return out
}

// sink returns the sink that an action is about.
func (j *job) sink() (*holdfastv1.SinkDescription, error) {
	for _, s := range j.GetSinks() {
		if s.GetId() == j.query("sink") {
			return s, nil
		}
	}
	return nil, refusal(http.StatusNotFound, "The job has no such sink, or all its output is published.")
}

// ofSink builds the confirmation prompt for an action on a sink.
func ofSink(question func(*holdfastv1.SinkDescription) (title, text string, f *form)) func(*job) (block, error) {
	return func(j *job) (b block, err error) {
		s, err := j.sink()
		if err == nil {
			b.Title, b.Text, b.Form = question(s)
			b.Facts = sinkFacts(s)
		}
		return b, err
	}
}

var resolveAction = &action{
	name: "resolve", button: "Decide", tone: primary, tab: "/sinks", done: "The decision was taken.",
	question: ofSink(func(s *holdfastv1.SinkDescription) (string, string, *form) {
		return "Is the waiting output of " + sinkName(s) + " in its target?",
			"The marker that records what is published is missing, is too old, or belongs to another cluster. Look at the newest output in the target; in Kafka, with isolation.level=read_committed.",
			&form{Submit: "Take this decision", Fields: []field{{Kind: "radio", Name: "published", Label: "The waiting output is", Options: []option{
				{"yes", "in the target", "It is not published again, and it is lost if it was not there after all."},
				{"no", "not in the target", "It is published now, and appears twice if it was there already."},
			}}}}
	}),
	do: func(j *job, request string) (string, error) {
		answer := j.posted("published")
		if answer != "yes" && answer != "no" {
			return "", refusal(http.StatusBadRequest, "Say whether the waiting output is in the target.")
		}
		_, err := askWithin(j.visit, longWait, j.jobs.ResolveSink, &holdfastv1.ResolveSinkRequest{Job: j.id(), RequestId: request, SinkId: j.query("sink"), Published: answer == "yes"})
		return "", err
	},
}

var redirectAction = &action{
	name: "redirect", button: "Redirect", tab: "/sinks", done: "The sink was redirected.",
	question: ofSink(func(s *holdfastv1.SinkDescription) (string, string, *form) {
		f := &form{Submit: "Redirect the sink"}
		for i, topic := range s.GetTopics() {
			f.Fields = append(f.Fields, field{Kind: "text", Name: fmt.Sprint("topic", i), Label: targetNoun(s) + " in place of " + plain(topic), Help: "Empty: it stays."})
		}
		if isKafka(s) {
			f.Fields = append(f.Fields, field{Kind: "text", Name: "servers", Label: "Other brokers", Help: "host:port, separated by commas. Leave empty to keep the current brokers."})
		}
		f.Fields = append(f.Fields, field{Kind: "checkbox", Name: "repeat", Label: "Publish the waiting output even if some of it may be in the old target"})
		return "Send the output of " + sinkName(s) + " elsewhere?", "The waiting output and all later output of the sink go there. The program is not changed.", f
	}),
	do: func(j *job, request string) (string, error) {
		s, err := j.sink()
		if err != nil {
			return "", err
		}
		r := &holdfastv1.RedirectSinkRequest{Job: j.id(), RequestId: request, SinkId: s.GetId(), Topics: map[string]string{}, AcceptRepeated: j.posted("repeat") != ""}
		for i, topic := range s.GetTopics() {
			if to := j.posted(fmt.Sprint("topic", i)); to != "" {
				r.Topics[topic] = to
			}
		}
		if servers := j.posted("servers"); servers != "" {
			r.Properties = map[string]string{"bootstrap.servers": servers}
		}
		if len(r.Topics)+len(r.Properties) == 0 {
			return "", refusal(http.StatusBadRequest, "Name another topic or other brokers.")
		}
		_, err = askWithin(j.visit, longWait, j.jobs.RedirectSink, r)
		return "", err
	},
}

var discardAction = &action{
	name: "discard", button: "Discard", tone: bad, tab: "/sinks", done: "The output was given up.",
	question: ofSink(func(s *holdfastv1.SinkDescription) (string, string, *form) {
		// Each option names the checkpoint that it applies to, so that output which arrives while the user decides is not
		// discarded.
		options := []option{{Value: fmt.Sprint(s.GetNewest()), Text: fmt.Sprintf("all that waits up to checkpoint %d", s.GetNewest())}}
		if about := s.GetProblem().GetMetadata(); about["record"] != "" {
			options = append(options, option{Value: about["checkpoint"] + "/" + about["record"], Text: "only the record that its target rejects",
				Help: fmt.Sprintf("Record %s of checkpoint %s.", about["record"], about["checkpoint"])})
		}
		return "Give up output of " + sinkName(s) + "?", "Output that is given up is never published, and cannot be recovered. All other output is published in order.",
			&form{Submit: "Give it up", Fields: []field{{Kind: "radio", Name: "what", Label: "Give up", Options: options}}}
	}),
	do: func(j *job, request string) (string, error) {
		r := &holdfastv1.DiscardOutputRequest{Job: j.id(), RequestId: request, SinkId: j.query("sink")}
		checkpoint, record, one := strings.Cut(j.posted("what"), "/")
		var badCheckpoint, badRecord error
		r.Checkpoint, badCheckpoint = strconv.ParseUint(checkpoint, 10, 64)
		if one {
			r.Records = make([]uint64, 1)
			r.Records[0], badRecord = strconv.ParseUint(record, 10, 64)
		}
		if cmp.Or(badCheckpoint, badRecord) != nil {
			return "", refusal(http.StatusBadRequest, "Say what to give up.")
		}
		_, err := askWithin(j.visit, longWait, j.jobs.DiscardOutput, r)
		return "", err
	},
}
