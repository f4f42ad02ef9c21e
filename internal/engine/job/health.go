package job

import (
	"os"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/readiness"
)

const (
	// steadyAfter is how long a program must run its job before the program counts as ready. The delay lets a new program complete
	// a checkpoint before a deployment stops the previous program.
	steadyAfter = 10 * time.Second
	// healedAfter is how long a program stays unready after a failed attempt, unless a new attempt runs steadily. It exceeds the
	// longest usual pause before a restart.
	healedAfter = 2 * time.Minute
)

// `health` decides whether the program is ready. A ready program is running the job, waiting for its turn, or standing by for
// another release.
type health struct {
	mu sync.Mutex
	// readyAt is zero until the cluster has admitted the program.
	readyAt time.Time
}

// openProbe starts answering readiness probes, if the environment configures them.
func (h *health) openProbe() (*readiness.Probe, error) {
	file, address := os.Getenv(readiness.FileVariable), os.Getenv(readiness.AddressVariable)
	if file == "" && address == "" {
		return nil, nil
	}
	return readiness.Open(file, address, h.ready)
}

func (h *health) ready() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isReady()
}

func (h *health) isReady() bool { return !h.readyAt.IsZero() && !time.Now().Before(h.readyAt) }

// `admitted` records that the cluster has accepted the submission.
func (h *health) admitted() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.isReady() {
		h.readyAt = time.Now().Add(steadyAfter)
	}
}

// standsBy notes that another release runs the job. `failed` is set if this release failed its trial. The program then does not
// count as ready, because otherwise the deployment system would stop the release that has replaced this one.
func (h *health) standsBy(failed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.readyAt = time.Time{}
	if !failed {
		h.readyAt = time.Now()
	}
}

// `began` records that an attempt of a subtask has begun.
func (h *health) began() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if soon := time.Now().Add(steadyAfter); soon.Before(h.readyAt) {
		h.readyAt = soon
	}
}

// `failed` records that an attempt has failed.
func (h *health) failed() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.readyAt = time.Now().Add(healedAfter)
}
