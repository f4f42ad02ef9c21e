package slot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// firstHeartbeat is how long to wait for the node's first message on a stream of the simple mode before cancelling the stream
	// (rule S3).
	firstHeartbeat = 10 * time.Second
	// stopWithin is how long to wait for End after sending Stop.
	stopWithin = 2 * time.Second
	// exitRefused is the exit status in an End whose cause would recur on a retry.
	exitRefused = 78
)

// RunSources asks a node to run the sources of a plan (docs/internals/simple-mode.md, S18), and moves to the next node when a node fails.
// RunSources returns when ctx ends or the job no longer needs the sources. It uses only the Dial, Addresses, ProcessID and Logger
// fields of cfg. `answer` is called concurrently, once for each call from the node.
//
// # Errors
//
// It returns a *FatalError if a node refuses the sources.
func RunSources(ctx context.Context, cfg Config, plan *simplev1.Plan, answer func(*simplev1.Call) *simplev1.Answer) error {
	var logged time.Time
	// Start at the node of the first slot, so that records need not travel between nodes.
	for next, failures := cfg.Addresses.Home(cfg.ProcessID), 0; ctx.Err() == nil; next++ {
		address, began := cfg.Addresses.At(next), time.Now()
		end, err := runSourcesAt(ctx, cfg, address, plan, answer)
		switch code := status.Code(err); {
		case end != nil:
			return endOfSources(end)
		case code == codes.Unimplemented:
			return &FatalError{holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED, "the node at " + address + " runs a release that cannot read sources for programs", finalOutcome()}
		case code == codes.Unauthenticated || code == codes.PermissionDenied:
			f := NewFatal(err)
			f.Metadata = finalOutcome()
			return f
		case ctx.Err() == nil && time.Since(logged) > logEvery:
			logged = time.Now()
			cfg.Logger.Warn("no stream for the sources on the nodes, trying again", "address", address, "error", err)
		}
		failures++
		if time.Since(began) > maxBackoff {
			failures = 1
		}
		if n := cfg.Addresses.Len(); failures%n == 0 {
			pauseAfterRound(ctx, failures/n-1)
		}
	}
	return nil
}

func finalOutcome() map[string]string { return map[string]string{"outcome": "final"} }

// endOfSources converts an End into an error. It returns nil if the job has ended, if the job has a new generation, or after Stop.
func endOfSources(end *simplev1.End) error {
	if end.GetExitStatus() == 0 || end.GetJobStatus() != "" || end.GetReason() == "SUPERSEDED" || end.GetReason() == "STOPPED" {
		return nil
	}
	f := &FatalError{Reason: holdfastv1.ErrorReason(holdfastv1.ErrorReason_value["ERROR_REASON_"+end.GetReason()]), Message: end.GetMessage()}
	if end.GetExitStatus() == exitRefused {
		f.Metadata = finalOutcome()
	}
	return f
}

// runSourcesAt runs one stream until End arrives or the stream fails.
func runSourcesAt(ctx context.Context, cfg Config, address string, plan *simplev1.Plan, answer func(*simplev1.Call) *simplev1.Answer) (*simplev1.End, error) {
	conn, err := cfg.Dial(address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	// The stream outlives ctx for a moment, so that the node can stop the sources cleanly.
	streamCtx, end := context.WithCancelCause(context.WithoutCancel(ctx))
	defer hangUp(streamCtx, conn)
	cancel := func() { end(nil) }
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopWithin, cancel) })()
	silent := time.AfterFunc(firstHeartbeat, cancel)
	defer silent.Stop()
	stream, err := simplev1.NewSimpleServiceClient(conn).Run(streamCtx)
	if err != nil {
		return nil, err
	}
	if err := stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Plan{Plan: plan}}); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	echoes, answers := make(chan struct{}, 1), make(chan *simplev1.Answer)
	go answerNode(ctx, streamCtx, stream, echoes, answers)
	var quiet silence
	for {
		m, err := stream.Recv()
		if err != nil || m.GetEnd() != nil {
			return m.GetEnd(), err
		}
		quiet.heard()
		if h := m.GetHeartbeat(); h != nil {
			quiet.limit(streamCtx, h.GetNodeTimeoutMs(), end)
			silent.Reset(time.Duration(h.GetTimeoutMs()) * time.Millisecond)
			plan.Ticket = h.GetTicket()
			cfg.Addresses.Add(h.GetAddresses())
			select {
			case echoes <- struct{}{}:
			default: // one is about to leave
			}
		}
		if c := m.GetCall(); c != nil {
			go func() {
				select {
				case answers <- answer(c):
				case <-streamCtx.Done():
				}
			}()
		}
		if l := m.GetLog(); l != nil {
			var level slog.Level
			_ = level.UnmarshalText([]byte(l.GetLevel())) // else INFO
			cfg.Logger.Log(ctx, level, withoutKey(l.GetText()), "node", address)
		}
	}
}

// withoutKey removes the "msg=" key and the quotes from the message at the start of a node's log line. The program's logger would
// otherwise quote the message twice.
func withoutKey(line string) string {
	line = strings.TrimPrefix(line, slog.MessageKey+"=")
	quoted, _ := strconv.QuotedPrefix(line) // empty if the message has no quotes
	message, _ := strconv.Unquote(quoted)
	return message + line[len(quoted):]
}

// answerNode sends answers and heartbeat echoes, and sends Stop when the program ends. A broken stream is reported by the reader,
// not by answerNode.
func answerNode(program, streamCtx context.Context, stream simplev1.SimpleService_RunClient, echoes <-chan struct{}, answers <-chan *simplev1.Answer) {
	for stop := program.Done(); ; {
		select {
		case <-echoes:
			_ = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Heartbeat{Heartbeat: &simplev1.Heartbeat{}}})
		case a := <-answers:
			_ = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Answer{Answer: a}})
		case <-stop:
			stop = nil
			_ = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Stop{Stop: &simplev1.Stop{}}})
		case <-streamCtx.Done():
			return
		}
	}
}
