package job

import (
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/waiting"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// defaultAddress is where a node listens by default.
const defaultAddress = "127.0.0.1:7070"

// Environment holds a job's graph, the job's settings, and the settings of the process that executes the job.
type Environment struct {
	*chain.Graph

	Addresses    []string
	guessed      guess
	SubmissionID string
	submission   submission
	health       health
	ProcessID    string
	JobName      string
	Slots        int
	Credentials  func(address string) credentials.TransportCredentials
	Token        grpctls.Token
	bearer       *grpctls.Bearer

	// IncrementalSet is true if incremental checkpoints have been turned on or off explicitly. Otherwise the cluster decides.
	IncrementalSet bool
	// Backend and Restart are nil unless the program has set them.
	Backend    func() *holdfastv1.StateBackend
	Restart    *holdfastv1.RestartStrategy
	Restore    *holdfastv1.RestoreFrom
	CopyBytes  int
	FlushDelay time.Duration
	defaults   defaults

	// LogLines buffers the lines of Log that are forwarded to the nodes. It is nil if forwarding is off.
	LogLines *probe.Log

	// onNode is set if a node runs the job for a program in the simple mode.
	onNode *NodeOptions
	// `schemas` has the arguments of DescribeClasses, by uid.
	schemas map[string]map[string]string
}

// FromProcess returns the environment that this process's variables and configuration file describe. The caller applies the
// program's options and then calls Complete.
func FromProcess() *Environment {
	e := &Environment{Graph: newGraph(), Token: grpctls.TokenFromEnvironment(os.Getenv)}
	for address := range strings.SplitSeq(os.Getenv("HOLDFAST_ADDRESS"), ",") {
		if address = strings.TrimSpace(address); address != "" {
			e.Addresses = append(e.Addresses, address)
		}
	}
	e.readSettings(os.Getenv, config.Load(config.Sources{Reader: config.ForProgram, File: os.Getenv(config.FileVariable), Environ: os.Environ()}))
	return e
}

// Complete fills in the settings that neither the process nor the program has set, and reads the credentials.
func (e *Environment) Complete() {
	if e.ProcessID == "" {
		e.ProcessID = slot.RandomID()
	}
	if e.Log == nil {
		e.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	e.forwardLogs()
	e.findNodes()
	var err error
	e.bearer, err = e.Token.Open()
	e.Problem(err)
	if e.Credentials == nil {
		e.secure(grpctls.FromEnvironment(os.Getenv))
	}
	e.logNotes()
}

func (e *Environment) forwardLogs() {
	if e.defaults.job.ForwardLogs {
		e.LogLines = &probe.Log{OfProgram: e.defaults.job.ForwardProgramLogs}
		e.Log = e.LogLines.Tee(e.Log)
	}
}

// `process` returns a description of the program's process. It returns nil for a simple-mode program whose client sends no reports.
func (e *Environment) process() *holdfastv1.Process {
	if o := e.onNode; o != nil && !o.Reports {
		return nil
	} else if o != nil {
		return &holdfastv1.Process{Host: o.Host, Pid: o.PID, Release: e.submission.release}
	}
	host, _ := os.Hostname() // without a host name, the process is shown by its id
	return &holdfastv1.Process{Host: probe.Cut(host, probe.MaxNameBytes), Pid: uint32(os.Getpid()), Release: e.submission.release}
}

func (e *Environment) logNotes() {
	for _, n := range e.defaults.notes {
		e.Log.Warn("configuration: " + n)
	}
}

// readSettings reads the settings of the job and of this process from variables and the configuration.
func (e *Environment) readSettings(getenv func(string) string, configured *config.Result) {
	e.SubmissionID, e.ProcessID, e.JobName = getenv("HOLDFAST_SUBMISSION_ID"), getenv("HOLDFAST_PROCESS_ID"), getenv("HOLDFAST_JOB_NAME")
	e.readDefaults(configured)
	var err error
	e.submission, err = readSubmission(getenv)
	e.Problem(err)
	e.Parallelism = int(e.defaults.job.Parallelism)
	if e.Parallelism == 0 || strings.EqualFold(getenv("HOLDFAST_PARALLELISM"), "auto") {
		e.Parallelism = chain.AutoParallelism
	}
	if !strings.EqualFold(getenv("HOLDFAST_PARALLELISM"), "auto") {
		e.readNumber(getenv, "HOLDFAST_PARALLELISM", &e.Parallelism)
	}
	e.readNumber(getenv, "HOLDFAST_TASK_SLOTS", &e.Slots)
}

func (e *Environment) readNumber(getenv func(string) string, name string, to *int) {
	text := getenv(name)
	if text == "" {
		return
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		e.Problem(fmt.Errorf("%s must be a number of at least 1, got %q", name, text))
		return
	}
	*to = n
}

func newGraph() *chain.Graph {
	g := chain.NewGraph()
	g.OpenWaiting = waiting.Open
	return g
}
