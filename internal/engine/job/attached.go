package job

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Attached is the job of another program, for which this program runs some operators.
type Attached struct {
	chain.Attachment
	env *Environment
}

// AttachTo returns the job with this name, to which functions can then be added.
func (e *Environment) AttachTo(job string) *Attached {
	return &Attached{chain.Attachment{Graph: e.Graph, Job: job}, e}
}

// attachEvery is how often the program asks the cluster which generations of the job need the program's functions. A new version of
// the job takes over only when all of that version's streams are connected.
const attachEvery = 2 * time.Second

// Execute waits until the job includes the attached operators, and runs their functions until the job ends or a signal stops the
// process.
func (a *Attached) Execute(ctx context.Context) error {
	e := a.env
	if err := a.check(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	if err := e.findRelease(); err != nil {
		return err
	}
	probe, err := e.health.openProbe()
	if err != nil {
		return err
	}
	defer probe.Close()
	return a.serve(ctx)
}

// `check` determines the job's name, and returns the mistakes in the program.
func (a *Attached) check() error {
	e := a.env
	if e.JobName != "" {
		a.Job = e.JobName
	}
	if len(a.Nodes) == 0 {
		e.Problem(errors.New("no function is attached to any operator: use AttachMap, AttachFlatMap or AttachProcess"))
	}
	if err := errors.Join(e.Problems...); err != nil {
		return &programError{fmt.Errorf("the program cannot attach to the job %q: %w", a.Job, err)}
	}
	return nil
}

func (a *Attached) serve(ctx context.Context) error {
	s := &generations{a: a, addresses: slot.NewAddresses(a.env.Addresses), known: map[string]bool{}, ended: make(chan error)}
	return s.run(ctx)
}

// `generations` runs a program's functions for each generation of the job that the program attaches to.
type generations struct {
	a         *Attached
	addresses *slot.Addresses
	asked     int
	// `known` holds every generation that this program has served. `running` counts the generations that the program is still
	// serving.
	known   map[string]bool
	running int
	ended   chan error
	// `over` is set once a generation has ended by itself. The generation's result is stored at the same time.
	over   bool
	result error
	logged string
}

func (s *generations) run(ctx context.Context) error {
	for {
		answer, err := s.ask(ctx)
		switch {
		case err != nil && s.running == 0:
			return err
		case err != nil: // a running job continues
			s.log(err.Error())
		}
		for _, job := range answer.GetJobs() {
			s.serve(ctx, job)
		}
		switch {
		case s.running > 0:
		case s.over:
			return s.result
		case answer.GetWaitsFor() != "":
			s.a.env.health.standsBy(false)
			s.log("waiting: " + answer.GetWaitsFor())
		}
		select {
		case err := <-s.ended:
			s.running--
			if !isSuperseded(err) {
				s.over, s.result = true, err
			}
		case <-time.After(attachEvery):
		case <-ctx.Done():
			return s.stop(ctx)
		}
	}
}

// `stop` waits for the slots to finish their current records.
func (s *generations) stop(ctx context.Context) error {
	for ; s.running > 0; s.running-- {
		s.a.env.Log.Debug("stopped", "job", s.a.Job, "error", <-s.ended)
	}
	return ctx.Err()
}

// `log` writes `text` to the log, unless the text repeats the previous message.
func (s *generations) log(text string) {
	if text != s.logged {
		s.a.env.Log.Warn(text, "job", s.a.Job)
	}
	s.logged = text
}

// `serve` begins to run the functions for a generation.
func (s *generations) serve(ctx context.Context, job *holdfastv1.AttachedJob) {
	if s.known[job.GetJobId()] {
		return
	}
	s.known[job.GetJobId()], s.over, s.logged = true, false, ""
	s.running++
	e := s.a.env
	e.Log.Info("attached", "job", s.a.Job, "job_id", job.GetJobId(), "generation", job.GetGeneration())
	e.health.admitted()
	spec := &holdfastv1.JobSpec{Name: s.a.Job, RecordErrorAction: job.GetRecordErrorAction()}
	r := &reporter{env: e, addresses: s.addresses, jobID: job.GetJobId(), busy: new(atomic.Int32)}
	reports, stopReports := context.WithCancel(ctx)
	go func() { _ = r.run(reports) }() // ignore the error: a problem stops the job's own program, but not this one
	go func() {
		defer stopReports()
		s.ended <- e.runSlots(ctx, spec, s.a.Nodes, r, int(job.GetStreams()))
	}()
}

// `ask` tries each node in turn until one answers.
func (s *generations) ask(ctx context.Context) (*holdfastv1.AttachResponse, error) {
	request := &holdfastv1.AttachRequest{Job: s.a.Job, Operators: s.a.Operators}
	for failures := 0; ; failures++ {
		answer, err := s.askOne(ctx, s.addresses.At(s.asked), request)
		switch {
		case err == nil:
			return answer, nil
		case ctx.Err() != nil:
			return nil, s.stop(ctx)
		case status.Code(err) == codes.Unimplemented:
			return &holdfastv1.AttachResponse{WaitsFor: "the cluster runs a release that cannot attach functions from another program; upgrade its nodes"}, nil
		case !mayTryAgain(err):
			f := slot.NewFatal(err)
			return nil, refusedError("attach to", s.a.Job, f)
		}
		s.asked++
		if failures > s.addresses.Len() {
			s.log("no answer to Attach, trying again: " + err.Error())
		}
		if backoff.Sleep(ctx, backoff.Delay(50*time.Millisecond, time.Second, failures)) != nil {
			return nil, s.stop(ctx)
		}
	}
}

func (s *generations) askOne(ctx context.Context, address string, request *holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
	conn, err := s.a.env.dial(address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, submitTimeout)
	defer cancel()
	answer, err := holdfastv1.NewJobServiceClient(conn).Attach(ctx, request)
	if h := s.a.env.onNode; h != nil && err != nil {
		h.Embedder.AttachFailed(err)
	}
	return answer, err
}
