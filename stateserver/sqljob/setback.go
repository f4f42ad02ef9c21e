package sqljob

import (
	"errors"
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

const (
	// A build costs far more than a plan, so its attempts may be up to longestRebuildPause apart. One that has stopped the other views
	// waits at least for suspensionPause.
	longestRebuildPause, suspensionPause = 10 * time.Minute, time.Minute
)

// A setback spaces out the attempts to build one declaration of a view.
type setback struct {
	version, token string
	// The view shows `state` and `cause` until it has a result.
	state, cause string
	// `lost` is the last build that has failed.
	lost        string
	began, next time.Time
}

func (k *keeper) setbackOf(w pgdeclare.View) *setback {
	if k.setbacks == nil {
		k.setbacks = map[string]*setback{}
	}
	if !k.setbacks[w.ID].concerns(w) {
		k.setbacks[w.ID] = &setback{version: w.Version, token: w.Token, began: time.Now()}
	}
	return k.setbacks[w.ID]
}

// concerns takes a setback that may be nil.
func (b *setback) concerns(w pgdeclare.View) bool {
	return b != nil && b.version == w.Version && b.token == w.Token
}

func (b *setback) isDue() bool { return !time.Now().Before(b.next) }

// refuse notes that the view could not be planned.
func (b *setback) refuse(err error) {
	b.cause = causeOf(err)
	b.lost = ""
	b.state = jobview.Delayed
	if errors.As(err, new(*refusal.Error)) || errors.As(err, new(manualRebuild)) || errors.Is(err, errDropped) {
		b.state = jobview.Failed
	}
	b.next = time.Now().Add(min(settleTime+time.Since(b.began)/4, longestRetry))
}

// lose notes that a build has failed. The first one is replaced at once, unless it has suspended the job.
func (b *setback) lose(build, cause string, suspends bool) {
	if build == b.lost {
		return
	}
	if b.lost != "" || suspends {
		b.cause = cause
		b.state = jobview.Failed
		b.next = time.Now().Add(min(settleTime+time.Since(b.began)/2, longestRebuildPause))
	}
	if suspends {
		b.next = b.next.Add(suspensionPause)
	}
	b.lost = build
}
