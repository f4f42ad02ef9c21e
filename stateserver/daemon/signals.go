package daemon

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// untilSignal returns a context that ends when a signal asks the process to stop. A node outlives the reader of its log. It also outlives
// SIGHUP, which scripts send after they have rotated a log, unless it logs to a terminal, which has then been closed.
func untilSignal() (context.Context, context.CancelFunc) {
	stops := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if _, err := unix.IoctlGetWinsize(unix.Stderr, unix.TIOCGWINSZ); err == nil && !signal.Ignored(syscall.SIGHUP) {
		stops = append(stops, syscall.SIGHUP)
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP) // unlike an ignored signal, this is not inherited
	return signal.NotifyContext(context.Background(), stops...)
}

const (
	// exitPatience is how long after drain-timeout a stopping process exits in any case. Together they stay below the 30 s that the systemd
	// units and the charts allow.
	exitPatience = 14 * time.Second
	// lastWords is how long the process then waits for its log, which may go to a stalled disk.
	lastWords = time.Second
)

// exitIfStuck ends the process if it has not stopped in time after ctx has ended. That is as safe as a crash.
func exitIfStuck(ctx context.Context, cfg Config) {
	<-ctx.Done()
	time.Sleep(cfg.DrainTimeout + exitPatience)
	go cfg.Logger.Error("the node has not stopped in time, and exits; a disk or a mount may have stalled")
	time.Sleep(lastWords)
	os.Exit(exitFailure)
}

// explainHangups says in the log what SIGHUP does not do, until ctx ends.
func explainHangups(ctx context.Context, log *slog.Logger) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for {
		select {
		case <-hangups:
			log.Info("SIGHUP reloads nothing: new certificates are loaded without it, and a new configuration needs a restart")
		case <-ctx.Done():
			return
		}
	}
}
