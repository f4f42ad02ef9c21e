package core

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// watchEvery is the refresh interval of a watch that gets no change notifications.
const watchEvery = time.Second

// WatchFlag adds --watch.
func WatchFlag(cmd *cobra.Command, on *bool) {
	cmd.Flags().BoolVarP(on, "watch", "w", false, "show it again whenever it changes, until Ctrl-C; with -o json one line for each change")
}

// Screen is the output of a command at one moment, as JSON and as tables.
type Screen struct {
	View  any
	Table func(io.Writer) error
	// Last is set on the final screen of a watch, when nothing will change any more.
	Last bool
}

// ShowOrWatch prints one screen, or with --watch every screen that differs from the previous one. It refreshes whenever `changes`
// delivers a value, or periodically if `changes` is nil.
func (a *App) ShowOrWatch(ctx context.Context, watch bool, changes <-chan struct{}, look func(context.Context) (Screen, error)) error {
	first, err := look(ctx)
	if err != nil {
		return err
	}
	if !watch {
		return a.Print(first.View, first.Table)
	}
	w := &watcher{app: a, redraw: a.Format == render.FormatTable && render.IsTerminal(a.Stdout)}
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for now := first; ; {
		if err := w.show(now); err != nil || now.Last {
			return err
		}
		for {
			select {
			case <-ctx.Done():
				// Interrupting a watch is the normal way to end it.
				if w.redraw {
					fmt.Fprintln(a.Stdout) // start the shell's prompt on a new line after ^C
				}
				return nil
			case <-changes:
			case <-tick.C:
			}
			next, err := look(ctx)
			if err == nil {
				now = next
				break
			}
			if ctx.Err() != nil {
				return nil
			}
			var e *exit.Error
			if !errors.As(err, &e) || e.Code != exit.Unavailable {
				return err
			}
			w.trouble(e)
		}
	}
}

// watcher prints each screen that differs from the previous one.
type watcher struct {
	app    *App
	redraw bool
	before []byte
	// `silent` is the most recently reported connection problem.
	silent string
}

func (w *watcher) show(s Screen) error {
	var b bytes.Buffer
	var err error
	if w.app.Format == render.FormatJSON {
		err = render.JSONLine(&b, s.View)
	} else {
		err = s.Table(&b)
	}
	if err != nil || bytes.Equal(b.Bytes(), w.before) && w.silent == "" {
		return err
	}
	first := w.before == nil
	w.before, w.silent = bytes.Clone(b.Bytes()), ""
	switch {
	case w.redraw:
		w.draw(b.Bytes(), first)
	case w.app.Format == render.FormatTable && !first:
		_, err = fmt.Fprintf(w.app.Stdout, "\n%s", b.Bytes())
	default:
		_, err = w.app.Stdout.Write(b.Bytes())
	}
	return err
}

// draw overwrites the previous screen without flicker: it rewrites each line from the top, and then clears the rest. Lines that do
// not fit are cut off at the bottom, so that the top stays visible.
func (w *watcher) draw(text []byte, first bool) {
	clear := ""
	if first {
		clear = render.Control("2J")
	}
	// Two rows are above the text, and one stays free for the output that follows Ctrl-C.
	const around = 3
	columns, rows := render.Size(w.app.Stdout)
	shown, left := render.Head(string(text), columns, rows-around)
	if left > 0 {
		shown, left = render.Head(string(text), columns, rows-around-1)
		shown += w.app.Style.Dim(fmt.Sprintf("%d more lines; enlarge the window to see them", left)) + "\n"
	}
	head := w.app.Style.Dim(time.Now().Format("15:04:05") + "  Ctrl-C ends")
	lines := strings.ReplaceAll(head+"\n\n"+shown, "\n", render.Control("K")+"\n")
	fmt.Fprint(w.app.Stdout, clear+render.Control("H")+lines+render.Control("J"))
}

// trouble tells the user that no node answers, without repeating the same message. The watch continues.
func (w *watcher) trouble(e *exit.Error) {
	if w.silent == e.Error() {
		return
	}
	w.silent = e.Error()
	w.app.Note("%s; trying again", e)
}

// jobChanges signals changes of a job until ctx ends. It uses the job's Watch stream, and reopens a broken stream on another node.
func jobChanges(ctx context.Context, c *connect.Cluster, job string) <-chan struct{} {
	changes := make(chan struct{}, 1)
	bug.Go(func() {
		for ctx.Err() == nil {
			// Ignore a broken stream; the next refresh reports the problem.
			_ = jobs.Watch(ctx, c, job, func(*holdfastv1.JobDescription) {
				select {
				case changes <- struct{}{}:
				default:
				}
			})
			if jobs.Pause(ctx, watchEvery) != nil {
				return
			}
		}
	})
	return changes
}

// WatchJob is like ShowOrWatch, and refreshes when a job changes.
func (a *App) WatchJob(ctx context.Context, watch bool, what, job string, look func(context.Context, *connect.Cluster) (Screen, error)) error {
	c, _, err := a.Open()
	if err != nil {
		return err
	}
	defer c.Close()
	var changes <-chan struct{}
	if watch {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		changes = jobChanges(ctx, c, job)
	}
	return a.ShowOrWatch(ctx, watch, changes, a.WithProgress(what, c, look))
}

// WithProgress shows progress while the first screen loads. Later screens load silently.
func (a *App) WithProgress(what string, c *connect.Cluster, look func(context.Context, *connect.Cluster) (Screen, error)) func(context.Context) (Screen, error) {
	waited := false
	return func(ctx context.Context) (Screen, error) {
		if !waited {
			waited = true
			progress := render.StartProgress(a.Stderr, what)
			defer progress.Stop()
		}
		return look(ctx, c)
	}
}
