package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func overviewPage(v *visit) (*page, error) {
	p := &page{Title: "Overview", Section: "overview", Live: true}
	list, err := ask(v, v.jobs.List, &holdfastv1.ListRequest{})
	if err != nil {
		return p, err
	}
	jobs := list.GetJobs()
	slices.SortStableFunc(jobs, func(a, b *holdfastv1.JobSummary) int {
		return cmp.Or(cmp.Compare(b.GetEndedMs(), a.GetEndedMs()), cmp.Compare(a.GetName(), b.GetName()))
	})
	running := newTable("Running jobs", "No job is running. Start one with: holdfast run -- PROGRAM", "*Job", "Status", "#Records/s", "#Lag", "#Dropped", "#Subtasks", "#Duration", "#Checkpoint", "#Restarts")
	ended := newTable("Completed jobs", "No job has ended.", "*Job", "Status", "Started", "Ended", "#Duration", "#Restarts", "#Dropped")
	for _, j := range jobs {
		name := cell{Text: plain(j.GetName()), Path: jobPath(j.GetName()), Note: viewsNote(j)}
		if coordinator.Ended(j.GetStatus()) {
			name.Path = jobPath(j.GetJobId()) // the name may belong to another job by now
			ended.add(name, jobStatus(j), text(moment(j.GetCreatedMs())), text(moment(j.GetEndedMs())), jobDuration(j), number(j.GetRestarts()), dropped(j))
			continue
		}
		running.add(name, jobStatus(j), known(j.RecordsPerSecond, perSecond), known(j.Lag, count), dropped(j),
			textf("%d / %d", j.GetSubtasksRunning(), j.GetSubtasks()), jobDuration(j), id(j.GetLatestCompletedCheckpoint()), number(j.GetRestarts()))
	}
	tiles := jobTiles(jobs)
	if c, err := v.describeCluster(); err == nil { // the list of jobs is useful even without the cluster's description
		p.Notices = c.notices()
		tiles = append(tiles, fact{"Nodes", cell{Text: fmt.Sprintf("%d / %d", len(c.GetMembers())-len(c.away), len(c.GetMembers())), Path: "/nodes", Note: "leader: " + c.leader()}})
	}
	p.add(block{Tiles: tiles}, running.card(), ended.card())
	return p, nil
}

func jobTiles(jobs []*holdfastv1.JobSummary) []fact {
	by := map[holdfastv1.JobStatus]int{}
	var subtasks, running uint32
	for _, j := range jobs {
		by[j.GetStatus()]++
		if !coordinator.Ended(j.GetStatus()) {
			subtasks, running = subtasks+j.GetSubtasks(), running+j.GetSubtasksRunning()
		}
	}
	finished, canceled, failed := by[holdfastv1.JobStatus_JOB_STATUS_FINISHED], by[holdfastv1.JobStatus_JOB_STATUS_CANCELED], by[holdfastv1.JobStatus_JOB_STATUS_FAILED]
	return []fact{
		{"Running jobs", number(by[holdfastv1.JobStatus_JOB_STATUS_RUNNING]).noted(fmt.Sprintf("%d created, %d restarting, %d suspended",
			by[holdfastv1.JobStatus_JOB_STATUS_CREATED], by[holdfastv1.JobStatus_JOB_STATUS_RESTARTING], by[holdfastv1.JobStatus_JOB_STATUS_SUSPENDED]))},
		{"Completed jobs", number(finished + canceled + failed).noted(fmt.Sprintf("%d finished, %d canceled, %d failed", finished, canceled, failed))},
		{"Running subtasks", number(running).noted("of " + count(subtasks))},
	}
}

// jobPath returns the URL path of a job's page, given the job's name or id.
func jobPath(job string) string { return "/jobs/" + url.PathEscape(job) }

func jobStatus(j *holdfastv1.JobSummary) cell { return badge(word(j.GetStatus(), "JOB_STATUS_")) }

func jobDuration(j *holdfastv1.JobSummary) cell {
	if j.GetEndedMs() != 0 {
		return text(span(j.GetEndedMs() - j.GetCreatedMs()))
	}
	return text(since(j.GetCreatedMs()))
}
