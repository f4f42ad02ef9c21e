package supervise

import (
	"io"
	"math"
	"os"
	"time"
)

const echoEvery = 100 * time.Millisecond

// echo copies the output files of a process as they grow, until the process is done.
func (s *Supervisor) echo(p Process, done <-chan struct{}) {
	if s.cfg.Stdout == nil {
		return
	}
	var out, log int64
	for ended := false; !ended; {
		select {
		case <-done:
			ended = true
		case <-time.After(echoEvery):
		}
		out += copyFrom(s.cfg.Stdout, p.Out, out)
		log += copyFrom(s.cfg.Stderr, p.Log, log)
	}
}

// copyFrom copies the named file to w, starting at `offset`, and returns the number of bytes copied. A removed file or a closed
// terminal does not end the run.
func copyFrom(w io.Writer, name string, offset int64) int64 {
	f, err := os.Open(name)
	if err != nil {
		return 0
	}
	defer f.Close()
	n, _ := io.Copy(w, io.NewSectionReader(f, offset, math.MaxInt64-offset))
	return n
}
