package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/grpccodec"
	"github.com/holdfast-io/holdfast/internal/version"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Version is the version of this client.
const Version = version.Version

const (
	submitTimeout = 10 * time.Second
	// guessAfter is how long a program that names no node waits for an answer before it
	// says which one it tries.
	guessAfter = time.Second
	// maxMessage is above what any host sends: the limit of a message and what
	// lies around it.
	maxMessage = 16 << 20
)

// JobError tells that the job ended otherwise than by finishing.
type JobError struct {
	Status holdfastv1.JobStatus
	// Reason is why; it may be nil.
	Reason *holdfastv1.Error
}

// Error implements error.
func (e *JobError) Error() string {
	if e.Reason == nil {
		return "the job ended: " + e.statusName()
	}
	return fmt.Sprintf("the job ended: %s: %s: %s", e.statusName(), slot.ReasonName(e.Reason.GetReason()), e.Reason.GetMessage())
}

func (e *JobError) statusName() string { return strings.TrimPrefix(e.Status.String(), "JOB_STATUS_") }

// StatusError tells that a node refuses the job or this client, and that trying
// again is of no use.
type StatusError struct {
	Reason   holdfastv1.ErrorReason
	Message  string
	Metadata map[string]string
}

// Error implements error.
func (e *StatusError) Error() string {
	return fmt.Sprintf("%s: %s", slot.ReasonName(e.Reason), e.Message)
}

// Execute submits the job, or joins it where it runs already, and processes
// what this process is assigned. It returns nil when the job has FINISHED.
//
// HOLDFAST_JOB_NAME, if set, takes the place of name. SIGINT, SIGTERM and the
// end of ctx let the record in hand be finished; the job itself goes on, and
// waits for another process.
//
// # Errors
//
// *JobError where the job ended otherwise, *StatusError where a node refuses it,
// ctx.Err() where the program was told to stop, any other where the program is
// not one that can run.
func (e *StreamExecutionEnvironment) Execute(ctx context.Context, name string) error {
	if e.jobName != "" {
		name = e.jobName
	}
	spec, err := e.spec(name)
	if err != nil {
		return &programError{err}
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// A second signal ends the process at once.
	defer context.AfterFunc(ctx, stop)()

	if err := e.findRelease(); err != nil {
		return err
	}
	probe, err := e.health.openProbe()
	if err != nil {
		return err
	}
	defer probe.Close()
	return e.execute(ctx, spec, false)
}

// execute works for one generation of the job after the other. standsBy: the program has met the job before.
func (e *StreamExecutionEnvironment) execute(ctx context.Context, spec *holdfastv1.JobSpec, standsBy bool) error {
	request := &holdfastv1.SubmitRequest{
		Spec: spec, SubmissionId: e.submissionID, Restore: e.restore, TakesPartitioner: true, Release: e.submission.release,
		Fresh: e.submission.fresh, ReplacesGeneration: e.submission.replaces, DroppedStates: e.submission.dropped,
		OwnParallelism: e.ownParallelism(), StandsBy: standsBy, DefaultIncremental: !e.incrementalSet,
	}
	for addresses := slot.NewAddresses(e.addresses); ; {
		if err := e.executeOnce(ctx, addresses, request); !isSuperseded(err) {
			return err
		}
		// These count for one generation, which the program has had.
		request.Fresh, request.ReplacesGeneration, request.StandsBy = false, 0, true
	}
}

// executeOnce works for one generation of the job, from its submission to its end or that of the job.
func (e *StreamExecutionEnvironment) executeOnce(ctx context.Context, addresses *slot.Addresses, request *holdfastv1.SubmitRequest) error {
	spec := request.GetSpec()
	submitted, err := e.submit(ctx, addresses, request)
	if err != nil {
		return err
	}
	if err := cmp.Or(checkMigrations(spec, submitted.GetSpec()), checkStrictTime(spec, submitted.GetSpec())); err != nil {
		return err
	}
	e.health.admitted()
	jobID := submitted.GetJobId()
	e.settleSinks(submitted.GetSpec())
	reports, stopReports := context.WithCancel(ctx)
	defer stopReports()
	r := &jobReport{env: e, addresses: addresses, jobID: jobID, busy: new(atomic.Int32), publishes: e.beginThrough() || publishes(spec), looksAtSizes: new(atomic.Bool)}
	go r.run(reports)
	return e.runWithSources(ctx, spec, r, submitted)
}

func (e *StreamExecutionEnvironment) dial(address string) (*grpc.ClientConn, error) {
	if e.hosted != nil {
		return e.hosted.Dial(address)
	}
	return grpc.NewClient(address,
		grpc.WithTransportCredentials(e.credentials(address)),
		e.bearer.For(address),
		grpc.WithDisableRetry(),
		grpc.WithNoProxy(), // HTTPS_PROXY is for the web: few proxies let other ports through
		grpc.WithInitialWindowSize(1<<20),
		grpc.WithInitialConnWindowSize(4<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.ForceCodecV2(grpccodec.Codec{})),
		grpc.WithUnaryInterceptor(refuseLarge),
	)
}

// submit asks one node after the other until one answers, and stands by while another
// release has the job.
func (e *StreamExecutionEnvironment) submit(ctx context.Context, addresses *slot.Addresses, request *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	spec := request.GetSpec()
	other := standby{env: e, job: spec.GetName(), heard: func() {}}
	if e.guessed.where != "" {
		// Also where something takes the connection and does not answer.
		silent := time.AfterFunc(guessAfter, func() {
			e.log.Warn("no address was set; trying "+e.guessed.where, "advice", e.guessed.advice)
		})
		defer silent.Stop()
		other.heard = func() { silent.Stop() }
	}
	var logged time.Time
	for i := 0; ; i++ {
		address := addresses.At(i)
		answer, err := e.submitTo(ctx, address, request)
		switch {
		case err == nil:
			e.logSubmitted(spec.GetName(), answer)
			return answer, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case isSuperseded(err):
			request.StandsBy = true
			other.wait(ctx, err)
			continue
		case !mayTryAgain(err):
			f := slot.NewFatal(err)
			return nil, &submitError{"submit", spec.GetName(), &StatusError{f.Reason, f.Message, f.Metadata}}
		}
		if time.Since(logged) > 10*time.Second {
			logged = time.Now()
			e.log.Warn("no answer to Submit, trying again", "address", address, "error", err)
		}
		wait := time.Duration(0)
		if (i+1)%addresses.Len() == 0 {
			wait = min(50*time.Millisecond<<min((i+1)/addresses.Len(), 5), time.Second)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
		}
	}
}

// settleSinks takes what the cluster has of the sinks. A node of an earlier release does not say.
func (e *StreamExecutionEnvironment) settleSinks(spec *holdfastv1.JobSpec) {
	for _, o := range spec.GetOperators() {
		for _, n := range e.nodes {
			if n.uid == o.GetUid() && o.GetSink() != nil {
				n.sinkSpec = o.GetSink()
			}
		}
	}
}

func (e *StreamExecutionEnvironment) submitTo(ctx context.Context, address string, request *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	conn, err := e.dial(address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, submitTimeout)
	defer cancel()
	return holdfastv1.NewJobServiceClient(conn).Submit(ctx, request)
}

// mayTryAgain: sending the same submission again is safe whatever became of it.
func mayTryAgain(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded:
		return true
	}
	return false
}

// runSlots runs every slot until the job ends. The job needs so many streams for these operators, or 0: the node does not say.
func (e *StreamExecutionEnvironment) runSlots(ctx context.Context, spec *holdfastv1.JobSpec, nodes []*node, r *jobReport, streams int) error {
	cfg := slot.Config{
		Dial: e.dial, Addresses: r.addresses, JobID: r.jobID, ProcessID: e.processID,
		ClientName: "holdfast-go", Version: Version, Logger: e.log, WorkingCopyBytes: e.copyBytes, FlushDelay: e.flushDelay,
		Sources: map[string]source.Source{}, Busy: r.busy, LooksAtSizes: r.looksAtSizes, TaskSlots: uint32(e.slots), Began: e.health.began, Failed: e.health.failed,
	}
	p := &program{jobName: spec.GetName(), nodes: map[string]*node{}, policies: e.policiesOf(spec)}
	cfg.Program = p
	for _, n := range nodes {
		if n.elsewhere != nil {
			continue
		}
		if n.attached {
			cfg.Release = e.submission.release
		}
		if n.onNodes != nil {
			cfg.Sources[n.uid] = n.source // for dead letters, which are read again
			continue
		}
		cfg.OperatorUIDs = append(cfg.OperatorUIDs, n.uid)
		p.nodes[n.uid] = n
		if n.source != nil {
			cfg.Sources[n.uid] = n.source
		}
	}
	slots := cmp.Or(e.slots, streams, e.parallelism)
	if h := e.hosted; h != nil {
		cfg.Memory = h.Memory
		if p.hosted, cfg.ClientName, cfg.Version = true, h.ClientName, h.ClientVersion; slots < 1 || slots > hosted.MaxSlots {
			return &programError{fmt.Errorf("a process in the simple mode runs 1 to %d subtasks, and this one would run %d; set HOLDFAST_TASK_SLOTS, and start several", hosted.MaxSlots, slots)}
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	results := make([]error, slots)
	for i := range slots {
		wg.Go(func() {
			ended, err := slot.New(cfg).Run(ctx)
			for errors.Is(err, slot.ErrStuck) {
				e.log.Error("another slot takes the place of one whose user code does not return")
				ended, err = slot.New(cfg).Run(ctx)
			}
			results[i] = slotResult(ended, err)
			// One slot knows the end of the job as well as all of them.
			cancel(errJobOver)
		})
	}
	wg.Wait()
	return firstResult(results)
}

var errJobOver = errors.New("another slot ended")

func slotResult(ended *holdfastv1.JobEnded, err error) error {
	var fatal *slot.FatalError
	switch {
	case errors.As(err, &fatal):
		return &StatusError{fatal.Reason, fatal.Message, fatal.Metadata}
	case err != nil:
		return err
	case ended.GetStatus() == holdfastv1.JobStatus_JOB_STATUS_FINISHED:
		return nil
	}
	return &JobError{Status: ended.GetStatus(), Reason: ended.GetReason()}
}

// firstResult is the result of a slot that ended by itself; the others were only
// told to stop.
func firstResult(results []error) error {
	for _, err := range results {
		if !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
	return results[0]
}
