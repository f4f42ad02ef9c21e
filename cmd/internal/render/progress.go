package render

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
)

// `quiet` is how long a wait may last before progress is shown.
const quiet = 2 * time.Second

// clearLine empties the terminal's current line, and returns to its start.
var clearLine = own + "\r" + Control("K")

// Progress shows what a command is waiting for once the wait exceeds two seconds: as one updating line on a terminal, and
// otherwise as a new line every five seconds.
type Progress struct {
	w    io.Writer
	tty  bool
	mu   sync.Mutex
	what string
	// `drawn` is set while the terminal's current line shows the progress text.
	drawn bool
	stop  chan struct{}
	done  chan struct{}
}

// StartProgress starts timing a wait. The caller must call Stop.
func StartProgress(w io.Writer, what string) *Progress {
	p := &Progress{w: w, tty: IsTerminal(w), what: what, stop: make(chan struct{}), done: make(chan struct{})}
	began := time.Now()
	bug.Go(func() { p.run(began) })
	return p
}

// Set changes the text that says what the command is waiting for. It is safe for concurrent use.
func (p *Progress) Set(what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.what = what
}

// Stop stops the display and clears its line. Call Stop only once.
func (p *Progress) Stop() {
	close(p.stop)
	<-p.done
}

func (p *Progress) run(start time.Time) {
	defer close(p.done)
	every := 5 * time.Second
	if p.tty {
		every = time.Second
	}
	timer := time.NewTimer(quiet)
	defer timer.Stop()
	for {
		select {
		case <-p.stop:
			p.clear()
			return
		case <-timer.C:
			p.draw(time.Since(start))
			timer.Reset(every)
		}
	}
}

func (p *Progress) draw(since time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	line := fmt.Sprintf("holdfast: %s (%d s)", p.what, int(since.Seconds()))
	if p.tty {
		fmt.Fprint(p.w, clearLine+line)
		p.drawn = true
		return
	}
	fmt.Fprintln(p.w, line)
}

func (p *Progress) clear() {
	if p.drawn {
		fmt.Fprint(p.w, clearLine)
	}
}
