package console

import (
	"cmp"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const (
	// recentLines is the number of log lines on a job's overview page.
	recentLines = 5
	// recentWait is the timeout for fetching the overview's log lines, so that a hung node cannot delay the overview.
	recentWait = 500 * time.Millisecond
)

func logsPage(j *job, p *page) error {
	p.add(j.processTable().card())
	if err := j.mayRead("logs"); err != nil {
		return err
	}
	answer, err := ask(j.visit, j.jobs.ReadLogs, &holdfastv1.ReadLogsRequest{Job: j.id()})
	if err != nil {
		return err
	}
	p.saySilent(answer.GetSilentNodes())
	p.add(logTable("Log, newest first", answer.GetLines()).card())
	return nil
}

// recentLog returns a block with the newest lines, if there are any that the visitor may read.
func (j *job) recentLog() []block {
	if !j.may(access.ReadState) {
		return nil
	}
	answer, err := askWithin(j.visit, recentWait, j.jobs.ReadLogs, &holdfastv1.ReadLogsRequest{Job: j.id(), Limit: recentLines})
	if err != nil || len(answer.GetLines()) == 0 { // any error is explained on the logs page
		return nil
	}
	b := logTable("Recent log lines", answer.GetLines()).card()
	b.Links = []link{{Text: "Show more lines", Path: j.path + "/logs"}}
	return []block{b}
}

func logTable(name string, all []*holdfastv1.LogLine) *table {
	t := newTable(name, "The job's programs have reported no log lines.", "Time", "Level", "Process", "*Message")
	for _, l := range slices.Backward(all) {
		t.add(text(moment(l.GetTimeMs())), badge(plain(l.GetLevel())), text(plain(jobview.NameOf(l.GetProcess()))), cell{Text: lines(l.GetText()), Code: true})
	}
	return t
}

func (j *job) processTable() *table {
	running := map[string]int{}
	for _, s := range j.GetSubtasks() {
		if s.GetStatus() == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
			running[s.GetProcessId()]++
		}
	}
	t := newTable("Processes", "No process is connected.", "*Host", "#Pid", "#Running subtasks", "*Release", "*Client")
	for _, p := range j.GetProcesses() {
		t.add(text(plain(cmp.Or(p.GetHost(), p.GetProcessId()))), id(uint64(p.GetPid())), number(running[p.GetProcessId()]), code(p.GetRelease()), text(plain(p.GetClient())))
	}
	return t.compact()
}
