package run

import (
	"bytes"
	"io"
	"os"

	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// logHead is how much of a log is searched for the answer to the program's submission.
const logHead = 64 << 10

// watchFresh notes the log of a process that has started. Only the program learns which job it has joined, and what became of --fresh.
func (r *runner) watchFresh(log string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fresh {
		r.freshLog = log
	}
}

// checkFresh tells the user once if --fresh has no effect.
func (r *runner) checkFresh() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.freshLog == "" {
		return
	}
	log, err := os.Open(r.freshLog)
	if err != nil {
		return
	}
	defer log.Close()
	head, _ := io.ReadAll(io.LimitReader(log, logHead)) // the next look reads it again
	if bytes.Contains(head, []byte(jobview.NotAfresh)) {
		r.fresh, r.freshLog = false, ""
		r.app.Note("--fresh has no effect: %s. To drop its state, end it with `holdfast cancel JOB`, and run this command again", jobview.NotAfresh)
	}
}
