// Package core provides the parts that all commands share: the global flags, the choice of a cluster, output formats, help,
// completion, signals and exit codes.
package core

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

// App holds what all commands share: the output streams, the global flags and the signal handling.
type App struct {
	Stdout, Stderr io.Writer

	Addresses   string
	contextName string
	// `about` is the local cluster that the command has opened.
	about    *contexts.Local
	TLSFlags TLSFlags
	output   string
	noColor  bool
	// CompleteWithin limits how long shell completion may take. Zero selects the default.
	CompleteWithin time.Duration
	Patience       time.Duration

	Format render.Format
	Style  render.Style
	// Command is the name of the running command, as in "holdfast list".
	Command string
	// Started is set when a command's own code begins to run. Any earlier error is a command-line error.
	Started bool
	// OnSecondSignal is called when the user interrupts a second time.
	OnSecondSignal atomic.Pointer[func()]
}

// Execute runs the command named by `args`, prints any error, and returns the exit code.
func (a *App) Execute(root *cobra.Command, args []string) (code exit.Code) {
	defer func() { recovered(a.Stderr, recover(), &code) }()
	ctx, stop := a.signals()
	defer stop()
	root.SetArgs(args)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exit.OK
	}
	return a.Fail(err)
}

// Fail prints an error as one line and returns the exit code for that error.
func (a *App) Fail(err error) exit.Code {
	code := exit.CodeOf(err)
	if !a.Started {
		code = exit.Usage
	}
	// Joined errors have one line each, but the user should get a single line.
	text := strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "; ")
	switch {
	case code == exit.Interrupted:
		text = "interrupted"
	case code == exit.Usage && !strings.Contains(text, "--help") && !strings.Contains(text, "`holdfast "):
		text += "; see `" + a.Command + " --help`"
	}
	if text != "" {
		fmt.Fprintf(a.Stderr, "holdfast: %s\n", text)
	}
	return code
}

// sameSignal is the time within which repeated signals count as one.
const sameSignal = 300 * time.Millisecond

// signals returns a context that ends with the first SIGINT or SIGTERM. A second signal runs OnSecondSignal, or ends the program.
// Supervisors like timeout(1) signal the process and then its group, so signals within sameSignal of the first one count as a
// single signal.
func (a *App) signals() (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ch := make(chan os.Signal, 2)
	done := make(chan struct{})
	signal.Notify(ch, syscall.SIGINT, syscall.SIGTERM)
	bug.Go(func() { a.watchSignals(ch, done, cancel) })
	return ctx, func() {
		signal.Stop(ch)
		close(done)
		cancel()
	}
}

// watchSignals calls cancel at the first signal, and acts on later ones, until done is closed.
func (a *App) watchSignals(ch <-chan os.Signal, done <-chan struct{}, cancel func()) {
	var first time.Time
	for {
		select {
		case <-done:
			return
		case <-ch:
		}
		if first.IsZero() {
			first = time.Now()
			cancel()
		} else if time.Since(first) < sameSignal {
			continue
		} else if hook := a.OnSecondSignal.Load(); hook != nil {
			(*hook)()
		} else {
			os.Exit(int(exit.Interrupted))
		}
	}
}

// action is the body of a command.
type action func(ctx context.Context, args []string) error

// Do turns an action into a command's RunE. An error from the action counts as a usage error only if it carries the usage exit
// code.
func (a *App) Do(f action) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		a.Command = cmd.CommandPath()
		format, err := render.ParseFormat(a.output)
		if err != nil {
			return err
		}
		a.Format, a.Started = format, true
		if !a.noColor {
			a.Style = render.StyleFor(a.Stdout)
		}
		return f(cmd.Context(), args)
	}
}

// DoJob is like Do, for a command whose first argument is a job.
func (a *App) DoJob(f action) func(*cobra.Command, []string) error {
	return a.Do(func(ctx context.Context, args []string) error {
		if len(args) == 0 {
			return f(ctx, args) // the argument is a snapshot directory, not a job
		}
		return a.ForJob(ctx, args[0], func(job string) error { return f(ctx, append([]string{job}, args[1:]...)) })
	})
}

// ForJob runs f with the job that the user gave by name, by id, or by a unique prefix of its id.
func (a *App) ForJob(ctx context.Context, job string, f func(job string) error) error {
	err := f(job)
	var e *exit.Error
	if !errors.As(err, &e) || e.Reason != "JOB_NOT_FOUND" && e.Reason != "PERMISSION_DENIED" { // access rules cannot match a prefix of an id
		return err
	}
	c, _, openErr := a.Open()
	if openErr != nil {
		return err
	}
	defer c.Close()
	switch id, better := jobs.Meant(ctx, c, job); {
	case e.Reason == "PERMISSION_DENIED" && (id == job || !strings.HasPrefix(id, job)):
		return err
	case exit.CodeOf(better) == exit.NotFound:
		return better
	case id != "":
		return f(id)
	}
	return err
}

// Print prints v as JSON or calls `table`, depending on the requested output format.
func (a *App) Print(v any, table func(w io.Writer) error) error {
	if a.Format == render.FormatJSON {
		return render.JSON(a.Stdout, v)
	}
	return table(a.Stdout)
}

// Table prints a table, in colour if colours are enabled.
func (a *App) Table(w io.Writer, t render.Table) error {
	t.Style = a.Style
	t.Width, _ = render.Size(a.Stdout)
	return t.Write(w)
}

// Note prints a remark to stderr, which keeps the remark separate from the command's result.
func (a *App) Note(format string, args ...any) {
	fmt.Fprintf(a.Stderr, "holdfast: "+format+"\n", args...)
}

// WithCluster runs f with a connection to the chosen cluster, and shows progress if f takes long.
func (a *App) WithCluster(what string, f func(*connect.Cluster) error) error {
	return a.WithClusterProgress(what, func(c *connect.Cluster, _ *render.Progress) error { return f(c) })
}

// WithClusterProgress is like WithCluster, for an f that updates the progress text.
func (a *App) WithClusterProgress(what string, f func(*connect.Cluster, *render.Progress) error) error {
	c, _, err := a.Open()
	if err != nil {
		return err
	}
	defer c.Close()
	progress := render.StartProgress(a.Stderr, what)
	defer progress.Stop()
	return f(c, progress)
}

// Exactly requires the named arguments and allows no others.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == len(names):
			return nil
		case len(args) > len(names) && len(names) > 0:
			return exit.Errorf(exit.Usage, "`%s` takes only %s, not %q as well; see `%s --help`", cmd.CommandPath(), strings.Join(names, " "), args[len(names)], cmd.CommandPath())
		}
		return usage(cmd, names)
	}
}

// AtLeast requires the named arguments and allows more.
func AtLeast(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) >= len(names) {
			return nil
		}
		return usage(cmd, names)
	}
}

// Between requires the first `least` of the named arguments. The others are optional.
func Between(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) >= least && len(args) <= len(names) {
			return nil
		}
		if len(args) > len(names) {
			return exit.Errorf(exit.Usage, "`%s` takes %s at most; see `%s --help`", cmd.CommandPath(), strings.Join(names, " "), cmd.CommandPath())
		}
		return usage(cmd, names[:least])
	}
}

func usage(cmd *cobra.Command, names []string) error {
	if len(names) == 0 {
		return exit.Errorf(exit.Usage, "`%s` takes no arguments; see `%s --help`", cmd.CommandPath(), cmd.CommandPath())
	}
	return exit.Errorf(exit.Usage, "`%s` needs %s; see `%s --help`", cmd.CommandPath(), strings.Join(names, " "), cmd.CommandPath())
}

// fieldIndent is the column at which field values begin.
const fieldIndent = 13

// WriteField prints a name and a value. Further lines of the value are indented, so that none looks like a field. On a terminal, the
// value is wrapped.
func (a *App) WriteField(w io.Writer, name, format string, args ...any) {
	columns, _ := render.Size(a.Stdout)
	lines := strings.Split(fmt.Sprintf(format, args...), "\n")
	for _, line := range lines {
		fmt.Fprintf(w, "%-*s%s\n", fieldIndent, name, render.Wrap(line, columns, fieldIndent))
		name = ""
	}
}

// recovered turns a command's panic into one line and an exit code. Package bug handles panics in other goroutines.
func recovered(stderr io.Writer, value any, code *exit.Code) {
	if value != nil {
		bug.Tell(stderr, value)
		*code = exit.Failure
	}
}
