package stream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/version"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/exchange"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/hosting"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// The protocol versions that this server speaks.
const minProtocolVersion, maxProtocolVersion = 1, 1

// helloTimeout is how long a stream may take to send its first message, unless the session timeout expires first.
const helloTimeout = 10 * time.Second

func (o *Service) helloTimeout() time.Duration {
	return min(helloTimeout, o.cfg.SessionTimeout)
}

// maxUIDs and maxUIDBytes limit the operator uids in Hello, which are reported to the leader.
const maxUIDs, maxUIDBytes = coordinator.MaxSQLOperators, 128

// resumePause is how long a resume waits before retrying after it proposed an outdated token.
const resumePause = 20 * time.Millisecond

// lastWord is how long an ending stream waits for the client to read the queued messages before the stream closes.
const lastWord = time.Second

var errJobEnded = errors.New("the job ended")

// Config holds the settings and dependencies of the stream service.
type Config struct {
	// HeartbeatInterval and SessionTimeout are sent to workers.
	HeartbeatInterval, SessionTimeout time.Duration
	// States holds the working state of the attempts on this host, and Spools holds the output of those attempts.
	States *hosting.States
	Spools *output.Spools
	// Exchange moves records between subtasks.
	Exchange *exchange.Exchange
	// Unfit returns the reason why this node cannot serve a stream now, or nil if it can.
	Unfit func(hello *holdfastv1.Hello) *holdfastv1.Error
	// FailoverTimeout returns how long a client of a job should wait for a sign of life, or 0 for the session timeout.
	FailoverTimeout func(job string, resumes bool) time.Duration
	// AwaitCaughtUp waits briefly for a newly started node to catch up with the log, and returns an error if the node does not
	// catch up.
	AwaitCaughtUp func(ctx context.Context) *holdfastv1.Error
	// FindJob asks the leader for a job. It returns an error if the job does not exist.
	FindJob func(ctx context.Context, job string) (id string, err error)
	Logger  *slog.Logger
}

// Service serves operator streams.
type Service struct {
	holdfastv1.UnimplementedOperatorServiceServer
	cfg      Config
	node     Node
	sessions *Sessions
	metrics  *metrics
	log      *slog.Logger
}

// New creates the stream service of a node. The service registers its streams in `open`.
func New(n Node, open *Sessions, cfg Config) *Service {
	return &Service{cfg: cfg, node: n, sessions: open, metrics: newMetrics(), log: cfg.Logger}
}

// `view` calls `read` with this node's applied state.
func (o *Service) view(read func(m *coordinator.View)) {
	o.node.Read(func(view *coordinator.View, _ *keyed.Store) { read(view) })
}

// Collectors returns the metrics of the streams.
func (o *Service) Collectors() []prometheus.Collector { return o.metrics.all }

// Run implements holdfastv1.OperatorService.
func (o *Service) Run(stream holdfastv1.OperatorService_RunServer) error {
	hello, err := o.firstMessage(stream)
	if err != nil {
		return err
	}
	if e := o.cfg.Unfit(hello); e != nil {
		return failure.Status(e)
	}
	if e := o.cfg.AwaitCaughtUp(stream.Context()); e != nil {
		return failure.Status(e)
	}
	x := newSession(stream.Context(), o, hello)
	defer x.end(nil)
	if err := o.awaitJob(x); err != nil {
		return err
	}
	if e := x.checkClient(); e != nil {
		return failure.Status(e)
	}
	o.sessions.saw(hello.InstanceId)
	welcome := o.welcome(x)
	x.push(welcome)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		x.send(stream)
	}()
	go x.recv(stream)
	go x.gets.serve()
	if hello.GetAcceptsKeepAlive() { // other clients do not expect a second Welcome
		go x.keepAlive(welcome.GetWelcome())
	}
	// Finish resuming before the stream is reported to the leader. Otherwise the stream would look like a standby, and be given a
	// second subtask.
	x.resume()
	// Send nothing if the stream ended before the outcome of the resume was known; the client learns the outcome on the next
	// stream. Reading the state now would wrongly report the attempt as ended.
	if x.ctx.Err() == nil {
		o.sessions.add(x)
		defer o.sessions.remove(x)
		x.follow()
		o.sessions.keepInHand(x)
	}
	x.mu.Lock()
	x.drop()
	x.mu.Unlock()
	select {
	case <-sent:
	case <-time.After(lastWord): // returning ends a send that is blocked on a client that does not read
	}
	o.metrics.streamEnded(context.Cause(x.ctx), o.node.Context().Err() != nil)
	return x.cause()
}

// firstMessage reads and checks Hello.
func (o *Service) firstMessage(stream holdfastv1.OperatorService_RunServer) (*holdfastv1.Hello, error) {
	type first struct {
		m   *holdfastv1.OperatorMessage
		err error
	}
	got := make(chan first, 1)
	go func() {
		m, err := stream.Recv()
		got <- first{m, err}
	}()
	select {
	case f := <-got:
		if f.err != nil {
			return nil, f.err
		}
		return checkHello(f.m.GetHello())
	case <-time.After(o.helloTimeout()):
		return nil, failure.Status(failure.Violation("3.1", fmt.Sprintf("no Hello came within %s", o.helloTimeout())))
	case <-o.node.Context().Done():
		return nil, failure.Status(failure.NoLeader())
	}
}

func checkHello(h *holdfastv1.Hello) (*holdfastv1.Hello, error) {
	switch {
	case h == nil:
		return nil, failure.Status(failure.Violation("3.1", "the first message of a stream must be Hello"))
	case h.ProtocolVersion < minProtocolVersion || h.ProtocolVersion > maxProtocolVersion:
		return nil, failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
			fmt.Sprintf("Hello: protocol version %d is not supported; this node (version %s) speaks %d to %d: use a client for one of these, or a node of another version",
				h.ProtocolVersion, version.Version, minProtocolVersion, maxProtocolVersion),
			"min", strconv.Itoa(minProtocolVersion), "max", strconv.Itoa(maxProtocolVersion)))
	case h.InstanceId == "" || len(h.InstanceId) > link.MaxIDBytes || len(h.ProcessId) > link.MaxIDBytes:
		return nil, failure.Status(failure.Violation("3.1", fmt.Sprintf("Hello: instance_id has %d characters and process_id %d; 1 to %d and 0 to %d are allowed",
			len(h.InstanceId), len(h.ProcessId), link.MaxIDBytes, link.MaxIDBytes)))
	case len(h.Release) > maxUIDBytes:
		return nil, failure.Status(failure.Violation("3.1", fmt.Sprintf("Hello: release has %d characters, at most %d are allowed", len(h.Release), maxUIDBytes)))
	case len(h.OperatorUids) > maxUIDs:
		return nil, failure.Status(failure.Violation("3.1", fmt.Sprintf("Hello: %d operator uids, at most %d are allowed", len(h.OperatorUids), maxUIDs)))
	}
	for _, uid := range h.OperatorUids {
		if len(uid) > maxUIDBytes {
			return nil, failure.Status(failure.Violation("3.1", fmt.Sprintf("Hello: an operator uid has %d characters, at most %d are allowed", len(uid), maxUIDBytes)))
		}
	}
	return h, nil
}

// checkClient refuses a client that is too old, or that lacks a section of the protocol which its operators need.
func (x *session) checkClient() (e *holdfastv1.Error) {
	const unsupported = holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED
	if err := version.CheckClient(x.hello.ClientName, x.hello.ClientVersion); err != nil {
		return coordinator.Failure(unsupported, err.Error())
	}
	x.view(func(view *coordinator.View) {
		j := view.JobRecord(x.jobID)
		for _, v := range j.GetVertices() {
			switch {
			case !coordinator.RunsAll(x.hello.OperatorUids, v.Chain):
			case coordinator.EventTime(j.Spec) && !x.hello.GetAcceptsTime():
				e = coordinator.Failure(unsupported, "the job uses event time, but the client does not set Hello.accepts_time (protocol 15.1)")
			case v.Region != 0 && !x.hello.GetAcceptsEdges():
				e = coordinator.Failure(unsupported, fmt.Sprintf("operator %q exchanges records with other subtasks, but the client does not set "+
					"Hello.accepts_edges (protocol 14.1)", v.OperatorUid))
			}
		}
	})
	return e
}

// awaitJob waits until this node knows the job: this node may lag behind the node that answered Submit. Only the leader can say
// that there is no such job.
func (o *Service) awaitJob(x *session) error {
	changes, stop := o.node.Watch("")
	defer stop()
	deadline := time.NewTimer(helloTimeout)
	defer deadline.Stop()
	asked := false
	for {
		known := false
		x.view(func(view *coordinator.View) { _, _, known = view.JobStatusOf(x.jobID) })
		if known {
			return nil
		}
		if !asked {
			asked = true
			if _, err := o.cfg.FindJob(x.ctx, x.jobID); err != nil {
				return err
			}
		}
		select {
		case <-changes:
		case <-deadline.C:
			return failure.Status(failure.NoLeader())
		case <-x.ctx.Done():
			return x.ctx.Err()
		case <-o.node.Context().Done():
			return failure.Status(failure.NoLeader())
		}
	}
}

func (o *Service) welcome(x *session) *holdfastv1.HostMessage {
	w := &holdfastv1.Welcome{
		SessionId: x.id, ClusterId: o.node.ClusterID(), NodeId: o.node.ID(), ServerVersion: version.Version,
		HeartbeatIntervalMs: uint32(o.cfg.HeartbeatInterval.Milliseconds()),
		SessionTimeoutMs:    uint32(o.cfg.SessionTimeout.Milliseconds()), Limits: x.limits,
		Divides: x.divides(), TakesReports: true,
	}
	x.view(func(view *coordinator.View) {
		w.Addresses = view.ClientAddresses()
		x.limits.OperatorStateBytes = uint32(view.OperatorStateLimitOf(x.jobID))
		x.limits.OutputsInFlight = outputsInFlight(view, x.jobID)
	})
	return &holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_Welcome{Welcome: w}}
}

// send writes queued messages until the stream ends. It then writes the remaining ones, so that the final message reaches the
// client.
func (x *session) send(stream holdfastv1.OperatorService_RunServer) {
	for {
		var m *holdfastv1.HostMessage
		select {
		case m = <-x.out:
		case m = <-x.gets.values:
		case <-x.ctx.Done():
			x.sendLast(stream)
			return
		}
		if err := stream.Send(m); err != nil {
			x.end(err)
			return
		}
	}
}

func (x *session) sendLast(stream holdfastv1.OperatorService_RunServer) {
	for {
		select {
		case m := <-x.out:
			if stream.Send(m) != nil {
				return
			}
		default:
			return
		}
	}
}

// `cause` returns the error that the client sees when the stream ends.
func (x *session) cause() error {
	err := context.Cause(x.ctx)
	switch {
	case errors.Is(err, errJobEnded), errors.Is(err, context.Canceled):
		return nil
	}
	if _, ok := status.FromError(err); ok {
		return err
	}
	return status.Error(codes.Unavailable, err.Error())
}

// giveUp records in the log that an attempt has ended, after the attempt's own worker has reported a broken stream. The subtask
// then need not wait for its host to time out. An error means that the log was not reached; the client will then report the broken
// stream again.
func (x *session) giveUp(ctx context.Context, v coordinator.SubtaskView) *holdfastv1.Error {
	if v.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && v.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING {
		return nil
	}
	_, _, e := x.node.Do(ctx, x.givingUp(v, "its stream ended, and the node's working state of the attempt was lost with it"))
	if e.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_FENCED {
		return nil // it is over already
	}
	return e
}

// givingUp returns the command that ends an attempt without blaming anyone.
func (x *session) givingUp(v coordinator.SubtaskView, why string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_LoseSubtask{LoseSubtask: &internalv1.LoseSubtask{
		SubtaskId: v.ID, FencingToken: v.Token, TimeMs: x.node.Now().UnixMilli(), GivenUp: true,
		Error: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, why),
	}}}
}

// resume handles Hello.resume: either the attempt moves to this stream, or the client learns the current token. The resume is
// proposed with the token that this node has applied, and is retried while that token is outdated.
func (x *session) resume() {
	attempt := x.hello.GetResume().GetAttempt()
	if attempt == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(x.ctx, x.s.cfg.SessionTimeout)
	defer cancel()
	if err := x.node.WaitApplied(ctx, attempt); err != nil {
		x.fail(failure.NoLeader())
		return
	}
	for ctx.Err() == nil {
		var v coordinator.SubtaskView
		x.view(func(view *coordinator.View) { v, _ = view.SubtaskOfInstance(x.jobID, x.hello.InstanceId) })
		if v.Attempt == attempt && v.Refusal != nil {
			v = coordinator.SubtaskView{} // the attempt has ended, although no other has begun
		}
		if v.Attempt == attempt && !v.Resumable {
			// The attempt's working state or spool belongs to the broken stream, so the subtask needs a new attempt.
			if e := x.giveUp(ctx, v); e != nil {
				x.fail(e)
				return
			}
			v = coordinator.SubtaskView{}
		}
		if v.Attempt != attempt {
			x.push(fencedMessage(v.Token, v.Attempt))
			return
		}
		if v.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			// The subtask has finished, so the stream takes no attempt. The answer acknowledges Finished.
			x.push(resumeMessage(v))
			return
		}
		x.mu.Lock()
		x.resuming = attempt
		x.mu.Unlock()
		_, index, e := x.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_ResumeSubtask{ResumeSubtask: &internalv1.ResumeSubtask{
			SubtaskId: v.ID, Attempt: attempt, ExpectedToken: v.Token, InstanceId: x.hello.InstanceId, NodeId: x.node.ID(), SessionId: x.id,
		}}})
		if index != 0 && x.node.WaitApplied(ctx, index) != nil {
			break
		}
		switch e.GetReason() {
		case holdfastv1.ErrorReason_ERROR_REASON_UNSPECIFIED:
			return
		case holdfastv1.ErrorReason_ERROR_REASON_FENCED:
			// This node has now applied the state on which the log based its answer.
			select {
			case <-time.After(resumePause):
			case <-ctx.Done():
			}
		default:
			x.fail(e)
			return
		}
	}
	x.fail(failure.NoLeader())
}
