package console

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
)

const (
	// pendingPause is the time between two tries to begin a checkpoint while another one is pending.
	pendingPause = 100 * time.Millisecond
	// receiptLife is how long after an action a page still shows the message that the action was done.
	receiptLife = time.Minute
)

// action is something that a user does to a job. Its button leads to a confirmation page, and only the confirmation performs the
// action.
type action struct {
	name, button string
	tone         tone
	// `offered` reports whether the job's header shows the action's button.
	offered  func(*job) bool
	question func(*job) (block, error)
	// The function `do` performs the action. If the action starts an operation, `do` returns the operation's id. If not, the user
	// is sent to the action's tab, which shows the text in the field `done`.
	do        func(j *job, request string) (operation string, err error)
	tab, done string
}

var jobActions = []*action{resumeAction, checkpointAction, savepointAction, rescaleAction, stopAction, cancelAction}

// actionNamed returns the action with the given name, or nil if there is none.
func actionNamed(name string) *action {
	for _, a := range slices.Concat(jobActions, []*action{resolveAction, redirectAction, discardAction}) {
		if a.name == name {
			return a
		}
	}
	return nil
}

func actionPage(j *job, p *page) error {
	if !j.may(access.Operate) {
		p.Live = false
		return refusal(http.StatusForbidden, "You may not change this job: that needs the role operate for it.")
	}
	return j.confirmation(p, rand.Text())
}

// `confirmation` renders the confirmation page. The page's form includes the request id, so that repeated submissions act only
// once. The form also includes the job id, so that the action cannot affect a generation that the user has not seen.
func (j *job) confirmation(p *page, request string) error {
	p.Live, p.Job.Actions, p.Tabs = false, nil, nil
	a := actionNamed(j.r.PathValue("action"))
	if a == nil {
		return refusal(http.StatusNotFound, "The console has no such action.")
	}
	b, err := a.question(j)
	if err != nil {
		return err
	}
	f := b.Form
	f.Post, f.Path, f.Back, f.Tone = true, j.r.URL.RequestURI(), j.path+a.tab, cmp.Or(a.tone, primary)
	f.Hidden = map[string]string{formTokenField: j.sessions.formToken(j.browser), "request": request, "job": j.id()}
	if j.r.Method == http.MethodPost {
		for i := range f.Fields {
			f.Fields[i].Value = j.posted(f.Fields[i].Name)
		}
	}
	p.Narrow = true
	p.add(b)
	return nil
}

func act(j *job, p *page) error {
	a, request := actionNamed(j.r.PathValue("action")), j.posted("request")
	if a == nil {
		return j.confirmation(p, "")
	}
	operation, err := "", refusal(http.StatusConflict, "Another generation of the job has taken over since this question was shown. Nothing was done: confirm again if you mean the new one.")
	if j.posted("job") == j.id() {
		operation, err = a.do(j, request)
	}
	if err != nil {
		if explain(err).status != http.StatusServiceUnavailable { // otherwise the action may have been performed
			request = rand.Text()
		}
		return cmp.Or(j.confirmation(p, request), err)
	}
	to := j.path + a.tab + j.receipt(a)
	switch {
	case operation != "":
		to = j.path + "/operation?id=" + url.QueryEscape(operation)
	case a.name == "rescale": // it has another id now
		to = jobPath(j.name()) + j.receipt(a)
	}
	http.Redirect(j.w, j.r, to, http.StatusSeeOther)
	return errAnswered
}

// `receipt` returns the URL query that makes the next page report a completed action. The query is signed, so that a forged link
// cannot make that claim.
func (j *job) receipt(a *action) string {
	until := strconv.FormatInt(nowMs()+receiptLife.Milliseconds(), 10)
	return "?" + url.Values{"done": {a.name}, "until": {until}, "receipt": {j.signReceipt(a, until)}}.Encode()
}

func (j *job) signReceipt(a *action, until string) string {
	return j.sessions.sign("receipt", j.name()+"/"+a.name+"/"+until)
}

// justDone returns the action whose receipt is in the URL, or nil.
func (j *job) justDone() *action {
	a := actionNamed(j.query("done"))
	until, err := strconv.ParseInt(j.query("until"), 10, 64)
	if a == nil || err != nil || nowMs() > until || !hmac.Equal([]byte(j.query("receipt")), []byte(j.signReceipt(a, j.query("until")))) {
		return nil
	}
	return a
}

// inTurn calls `begin` to start an operation, and returns the operation's id. While a checkpoint is pending, usually a periodic
// one, inTurn retries for up to longWait.
func inTurn(j *job, request string, begin func(request string) (interface{ GetOperationId() string }, error)) (string, error) {
	for try, end := 0, time.Now().Add(longWait); ; try++ {
		begun, err := begin(fmt.Sprintf("%s-%d", cmp.Or(request, rand.Text()), try))
		if !hasReason(err, holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_PENDING) || time.Now().After(end) {
			return begun.GetOperationId(), err
		}
		select {
		case <-time.After(pendingPause):
		case <-j.ctx.Done():
			return "", err
		}
	}
}

func alive(j *job) bool { return !j.ended() }

func checkpointed(j *job) bool { return alive(j) && j.GetSpec().GetCheckpoint().GetIntervalMs() > 0 }

func directoryField(j *job) field {
	return field{
		Kind: "text", Name: "directory", Label: "Directory", Value: j.GetSpec().GetCheckpoint().GetSavepointDirectory(), Required: true,
		Help: "file://, s3:// or hdfs://, below one of the allowed roots of the nodes. The savepoint gets a directory of its own in it.",
	}
}

// `directory` returns the directory that was entered in the form, as a URL.
func (j *job) directory() string {
	dir := j.posted("directory")
	if strings.HasPrefix(dir, "/") {
		return "file://" + dir
	}
	return dir
}

var checkpointAction = &action{
	name: "checkpoint", button: "Checkpoint",
	offered: func(j *job) bool {
		return checkpointed(j) && j.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_RUNNING
	},
	question: func(*job) (block, error) {
		return block{Title: "Take a checkpoint now?", Text: "The job continues.", Form: &form{Submit: "Take the checkpoint"}}, nil
	},
	do: func(j *job, request string) (string, error) {
		return inTurn(j, request, func(request string) (interface{ GetOperationId() string }, error) {
			return askWithin(j.visit, longWait, j.jobs.TriggerCheckpoint, &holdfastv1.TriggerCheckpointRequest{Job: j.id(), RequestId: request})
		})
	},
}

var savepointAction = &action{
	name: "savepoint", button: "Savepoint", offered: checkpointed,
	question: func(j *job) (block, error) {
		return block{Title: "Take a savepoint?", Text: "The job continues. The savepoint stays until you dispose of it.",
			Form: &form{Submit: "Take the savepoint", Fields: []field{directoryField(j)}}}, nil
	},
	do: func(j *job, request string) (string, error) {
		return inTurn(j, request, func(request string) (interface{ GetOperationId() string }, error) {
			return askWithin(j.visit, longWait, j.jobs.TriggerSavepoint, &holdfastv1.TriggerSavepointRequest{Job: j.id(), RequestId: request, Directory: j.directory()})
		})
	},
}

var stopAction = &action{
	name: "stop", button: "Stop", offered: checkpointed,
	question: func(j *job) (block, error) {
		return block{Title: "Stop the job with a savepoint?", Text: "It processes nothing after the savepoint, and is finished once that is written.",
			Form: &form{Submit: "Stop the job", Fields: []field{directoryField(j),
				{Kind: "checkbox", Name: "drain", Label: "Drain", Help: "Fire all windows and timers of event time first. Only windows that feed upsert tables can continue afterwards."}}}}, nil
	},
	do: func(j *job, request string) (string, error) {
		return inTurn(j, request, func(request string) (interface{ GetOperationId() string }, error) {
			return askWithin(j.visit, longWait, j.jobs.Stop, &holdfastv1.StopRequest{Job: j.id(), RequestId: request, Directory: j.directory(), Drain: j.posted("drain") != ""})
		})
	},
}

var cancelAction = &action{
	name: "cancel", button: "Cancel", tone: bad, offered: alive, done: "The job was canceled.",
	question: func(*job) (block, error) {
		return block{Title: "Cancel the job?", Text: "It ends at once, without a savepoint. Its state is kept for as long as the nodes keep that of ended jobs.",
			Form: &form{Submit: "Cancel the job", Fields: []field{{Kind: "checkbox", Name: "purge", Label: "Delete its state at once", Help: "That cannot be undone."}}}}, nil
	},
	do: func(j *job, request string) (string, error) {
		_, err := askWithin(j.visit, longWait, j.jobs.Cancel, &holdfastv1.CancelRequest{Job: j.id(), RequestId: request, Purge: j.posted("purge") != ""})
		return "", err
	},
}

var resumeAction = &action{
	name: "resume", button: "Resume", tone: primary, done: "The job was resumed.",
	offered: func(j *job) bool { return j.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED },
	question: func(*job) (block, error) {
		return block{Title: "Resume the job?", Text: "It continues from its newest completed checkpoint.",
			Form: &form{Submit: "Resume the job", Fields: []field{{Kind: "checkbox", Name: "gap", Label: "Accept a gap",
				Help: "Continue although a source no longer has the records after the checkpoint. They are lost."}}}}, nil
	},
	do: func(j *job, request string) (string, error) {
		_, err := askWithin(j.visit, longWait, j.jobs.Resume, &holdfastv1.ResumeRequest{Job: j.id(), RequestId: request, AcceptGap: j.posted("gap") != ""})
		return "", err
	},
}

var rescaleAction = &action{
	name: "rescale", button: "Rescale", offered: alive, done: "The new parallelism was accepted.",
	question: func(j *job) (block, error) {
		operators := []option{{Text: "all that the program does not set itself"}}
		for _, o := range j.GetSpec().GetOperators() {
			operators = append(operators, option{Value: o.GetUid(), Text: fmt.Sprintf("%s (now %d)", plain(o.GetUid()), o.GetParallelism())})
		}
		return block{Title: "Rescale the job?", Text: "It stops at a checkpoint and continues with its state at the new parallelism. Its processes must have enough slots.",
			Form: &form{Submit: "Rescale the job", Fields: []field{
				{Kind: "select", Name: "operator", Label: "Operator", Options: operators},
				{Kind: "number", Name: "parallelism", Label: "Parallelism", Required: true, Help: "0 goes back to what the program declares."},
			}}}, nil
	},
	do: func(j *job, request string) (string, error) {
		n, err := strconv.ParseUint(j.posted("parallelism"), 10, 32)
		if err != nil {
			return "", refusal(http.StatusBadRequest, "The parallelism must be a whole number, 0 or more, not “%s”.", plain(cut(j.posted("parallelism"), 40)))
		}
		_, err = askWithin(j.visit, longWait, j.jobs.Rescale, &holdfastv1.RescaleRequest{Job: j.id(), RequestId: request, OperatorUid: j.posted("operator"), Parallelism: uint32(n)})
		return "", err
	},
}
