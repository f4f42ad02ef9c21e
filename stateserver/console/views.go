package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// mostDrawn is the number of operators up to which a job with several views is drawn as a whole.
const mostDrawn = 30

func (j *job) views() []jobview.View { return jobview.ResultsOf(j.GetSummary()).ByUrgency() }

// isCrowded reports whether the job is shown one view at a time.
func (j *job) isCrowded() bool {
	return len(j.GetSummary().GetResults().GetViews()) > 1 && len(j.GetSpec().GetOperators()) > mostDrawn
}

// operatorName returns the name of an operator in graphs.
func (j *job) operatorName(uid string) string { return plain(j.outline.Name(uid, j.focus)) }

func (j *job) viewTable(views []jobview.View) *table {
	t := newTable("Views", "", "*View", "State", "Mode", "#Lag", "#Table size", "#State size")
	for _, v := range views {
		name := cell{Text: plain(v.Name), Path: j.path + "/views/" + url.PathEscape(v.Name), Note: lines(v.Why())}
		if !v.IsMeasured() {
			t.add(name, viewBadge(v.State), text(v.Mode), text(""), text(""), text(""))
			continue
		}
		t.add(name, viewBadge(v.State), text(v.Mode), text(span(v.LagMs)), text(humanize.IBytes(v.TableBytes)), text(humanize.IBytes(v.StateBytes)))
	}
	return t
}

func viewBadge(state string) cell {
	c := badge(strings.ToUpper(state))
	if state == jobview.Stopped {
		c.Tone = bad
	}
	return c
}

// viewsNote sums up the views of a job, or returns "".
func viewsNote(s *holdfastv1.JobSummary) string {
	views, behind := s.GetResults().GetViews(), 0
	for _, v := range views {
		if v.State != jobview.Current {
			behind++
		}
	}
	switch {
	case s.GetResults().GetStandby():
		return "standby"
	case len(views) == 0:
		return ""
	case behind == 0:
		return plural(len(views), "view")
	}
	return count(behind) + " of " + plural(len(views), "view") + " not current"
}

func viewPage(j *job, p *page) error {
	j.focus = j.r.PathValue("name")
	views := slices.DeleteFunc(j.views(), func(v jobview.View) bool { return v.Name != j.focus })
	j.chains = j.chains.Only(func(uid string) bool { return j.outline.Computes(uid, j.focus) })
	if len(views)+len(j.chains) == 0 {
		return refusal(http.StatusNotFound, "The job has no view “%s”.", plain(cut(j.focus, 200)))
	}
	p.add(block{Title: "View", Table: j.viewTable(views)})
	if len(j.chains) == 0 {
		p.add(block{Title: "Graph", Text: "The view has no plan, or you lack the role read-state, which is needed to see it."})
		return nil
	}
	p.add(block{Title: "Graph", Graph: drawGraph(j, nil), Note: "The load of a box includes the other views that run in the same subtasks."}, j.queryTable().card())
	return nil
}
