package supervise

import (
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/readiness"
)

// readyFile returns the path of the file through which a slot's process reports that it is ready.
func (s *Supervisor) readyFile(slot int) string {
	return filepath.Join(s.cfg.ReadyDir, strconv.Itoa(slot))
}

// readyEnvironment gives each process its own readiness file, since processes cannot share one file or port.
func (s *Supervisor) readyEnvironment(slot int) []string {
	if s.cfg.ReadyDir == "" {
		return nil
	}
	_ = os.Remove(s.readyFile(slot)) // a killed process may have left the file behind
	return []string{readiness.FileVariable + "=" + s.readyFile(slot), readiness.AddressVariable + "="}
}

// Ready reports whether every process runs and is ready.
func (s *Supervisor) Ready() bool {
	if len(s.Processes()) < s.cfg.Processes {
		return false
	}
	for slot := range s.cfg.Processes {
		if _, err := os.Stat(s.readyFile(slot)); err != nil {
			return false
		}
	}
	return true
}
