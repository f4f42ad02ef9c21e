package holdfast

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// DefaultAddress is where a node listens by default.
const DefaultAddress = "127.0.0.1:7070"

// StreamExecutionEnvironment is where a job is built and executed. It is not
// safe for concurrent use.
type StreamExecutionEnvironment struct {
	addresses    []string
	guessed      guess
	submissionID string
	submission   submission
	health       health
	processID    string
	jobName      string
	parallelism  int
	maxParallel  int
	slots        int
	log          *slog.Logger
	credentials  func(address string) credentials.TransportCredentials
	token        grpctls.Token
	bearer       *grpctls.Bearer

	checkpoint *holdfastv1.CheckpointConfig
	// incrementalSet is false while the cluster may decide whether checkpoints are incremental.
	incrementalSet bool
	backend        StateBackend
	restart        RestartStrategy
	restore        *holdfastv1.RestoreFrom
	copyBytes      int
	flushDelay     time.Duration
	defaults       defaults
	// recordErrors is nil where the configuration says it.
	recordErrors *RecordErrorAction
	// policies are those of single operators, by uid.
	policies map[string]RecordErrorAction
	// maxIdleLag is 0 where the nodes' default counts.
	strictTime bool
	maxIdleLag time.Duration
	// hosted is set where a node runs the job for a program in the simple mode.
	hosted *hosted.Options

	nodes    []*node
	writers  map[io.Writer]*lineWriter
	problems []error
}

// Option sets what otherwise comes from the environment of the process.
type Option func(*StreamExecutionEnvironment)

// WithAddresses sets the nodes (host:port), instead of HOLDFAST_ADDRESS.
func WithAddresses(addresses ...string) Option {
	return func(e *StreamExecutionEnvironment) { e.addresses = addresses }
}

// WithSubmissionID names one act of submitting, instead of
// HOLDFAST_SUBMISSION_ID.
func WithSubmissionID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.submissionID = id }
}

// WithProcessID names this process, instead of HOLDFAST_PROCESS_ID.
func WithProcessID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.processID = id }
}

// WithLogger sets where the client logs; standard error by default. Of contents of records it
// has only the first 100 bytes of one that failed.
func WithLogger(log *slog.Logger) Option {
	return func(e *StreamExecutionEnvironment) { e.log = log }
}

// WithTransportCredentials sets how connections are secured, instead of
// HOLDFAST_TLS_CA_FILE and the other variables of TLS.
func WithTransportCredentials(c credentials.TransportCredentials) Option {
	return func(e *StreamExecutionEnvironment) {
		e.credentials = func(string) credentials.TransportCredentials { return c }
	}
}

// WithToken sets the token by which nodes know this program, instead of HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE.
func WithToken(token string) Option {
	return func(e *StreamExecutionEnvironment) { e.token = grpctls.Token{Value: token, ValueSetting: "WithToken"} }
}

// WithTokenFile is WithToken for a file, which is read again for each call.
func WithTokenFile(path string) Option {
	return func(e *StreamExecutionEnvironment) { e.token = grpctls.Token{File: path, FileSetting: "WithTokenFile"} }
}

// WithTaskSlots sets how many subtasks this process offers to run, instead of
// HOLDFAST_TASK_SLOTS; as many as the job has by default.
func WithTaskSlots(n int) Option {
	return func(e *StreamExecutionEnvironment) { e.slots = n }
}

// GetExecutionEnvironment reads the environment of the process. The nodes are those of
// HOLDFAST_ADDRESS (comma separated), else this machine's current local cluster
// (`holdfast cluster start`), else the one at DefaultAddress. It also reads
// HOLDFAST_SUBMISSION_ID, HOLDFAST_PROCESS_ID, HOLDFAST_PARALLELISM,
// HOLDFAST_TASK_SLOTS and HOLDFAST_JOB_NAME. With HOLDFAST_TLS_CA_FILE the
// connections have TLS, with HOLDFAST_TLS_CERT_FILE and HOLDFAST_TLS_KEY_FILE they
// show a certificate, and HOLDFAST_TLS_SERVER_NAME is what the nodes' certificates
// are for if it is not the host; the files are read again for each connection.
// HOLDFAST_TOKEN or HOLDFAST_TOKEN_FILE gives the token by which nodes know the program; it is
// sent only with TLS, on loopback or by a Unix socket.
//
// HOLDFAST_RELEASE names the version of the program, which is the commit that it was built from or a hash of the executable
// by default: another one takes over the job. HOLDFAST_READY_FILE and HOLDFAST_READY_ADDRESS answer readiness probes.
//
// What the program does not set of a job comes from the file that HOLDFAST_CONFIG names and from variables such as
// HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL; docs/configuration.md has the list.
// Execute reports what is wrong with any of them.
func GetExecutionEnvironment(options ...Option) *StreamExecutionEnvironment {
	e := &StreamExecutionEnvironment{
		token:      grpctls.TokenFromEnvironment(os.Getenv),
		checkpoint: &holdfastv1.CheckpointConfig{},
		writers:    map[io.Writer]*lineWriter{},
	}
	for address := range strings.SplitSeq(os.Getenv("HOLDFAST_ADDRESS"), ",") {
		if address = strings.TrimSpace(address); address != "" {
			e.addresses = append(e.addresses, address)
		}
	}
	e.readSettings(os.Getenv, config.Load(config.Sources{Reader: config.ForProgram, File: os.Getenv(config.FileVariable), Environ: os.Environ()}))
	for _, o := range options {
		o(e)
	}
	if e.processID == "" {
		e.processID = slot.RandomID()
	}
	if e.log == nil {
		e.log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	e.findNodes()
	var err error
	e.bearer, err = e.token.Open()
	e.problem(err)
	if e.credentials == nil {
		e.secure(grpctls.FromEnvironment(os.Getenv))
	}
	for _, n := range e.defaults.notes {
		e.log.Warn("configuration: " + n)
	}
	return e
}

// readSettings reads what variables and the configuration say of the job and of this process.
func (e *StreamExecutionEnvironment) readSettings(getenv func(string) string, configured *config.Result) {
	e.submissionID, e.processID, e.jobName = getenv("HOLDFAST_SUBMISSION_ID"), getenv("HOLDFAST_PROCESS_ID"), getenv("HOLDFAST_JOB_NAME")
	e.readDefaults(configured)
	var err error
	e.submission, err = readSubmission(getenv)
	e.problem(err)
	e.parallelism = int(e.defaults.job.Parallelism)
	if e.parallelism == 0 || strings.EqualFold(getenv("HOLDFAST_PARALLELISM"), "auto") {
		e.parallelism = AutoParallelism
	}
	if !strings.EqualFold(getenv("HOLDFAST_PARALLELISM"), "auto") {
		e.readNumber(getenv, "HOLDFAST_PARALLELISM", &e.parallelism)
	}
	e.readNumber(getenv, "HOLDFAST_TASK_SLOTS", &e.slots)
}

func (e *StreamExecutionEnvironment) readNumber(getenv func(string) string, name string, to *int) {
	text := getenv(name)
	if text == "" {
		return
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		e.problem(fmt.Errorf("%s must be a number from 1, and is %q", name, text))
		return
	}
	*to = n
}

// AutoParallelism leaves the parallelism to the cluster: as many subtasks as the processes of the job have slots. It follows them
// while the job runs.
const AutoParallelism = -1

// SetParallelism sets the number of subtasks of every operator that has none of its own, over
// HOLDFAST_PARALLELISM. It may be AutoParallelism.
func (e *StreamExecutionEnvironment) SetParallelism(n int) { e.parallelism = n }

// Parallelism is the number of subtasks of every operator that has none of its own.
func (e *StreamExecutionEnvironment) Parallelism() int { return e.parallelism }

// SetMaxParallelism sets the number of key groups; 0 means 128. A
// co-partitioned source must not have more partitions.
func (e *StreamExecutionEnvironment) SetMaxParallelism(n int) { e.maxParallel = n }

// EnableCheckpointing begins a checkpoint every interval. Without a mode it is
// the one of execution.checkpointing.mode, ExactlyOnce by default.
func (e *StreamExecutionEnvironment) EnableCheckpointing(interval time.Duration, mode ...CheckpointingMode) {
	if interval < time.Millisecond {
		e.problem(fmt.Errorf("the checkpoint interval must be at least 1 ms, and is %s", interval))
		return
	}
	e.checkpoint.IntervalMs = milliseconds(interval)
	if len(mode) > 0 {
		e.checkpoint.Mode = mode[0].proto()
	}
}

// SetCheckpointTimeout aborts a checkpoint that takes longer; 10 minutes by
// default.
func (e *StreamExecutionEnvironment) SetCheckpointTimeout(d time.Duration) {
	if d < time.Millisecond {
		e.problem(fmt.Errorf("the checkpoint timeout must be at least 1 ms, and is %s", d))
		return
	}
	e.checkpoint.TimeoutMs = milliseconds(d)
}

// SetMinPauseBetweenCheckpoints sets the least time from the end of a checkpoint
// to the beginning of the next; none by default.
func (e *StreamExecutionEnvironment) SetMinPauseBetweenCheckpoints(d time.Duration) {
	if d < 0 {
		e.problem(fmt.Errorf("the pause between checkpoints must not be negative, and is %s", d))
		return
	}
	e.checkpoint.MinPauseMs = milliseconds(d)
}

// SetMaxConcurrentCheckpoints is here because Flink has it: 1 is the only number
// that this version does, and Execute says so of another.
func (e *StreamExecutionEnvironment) SetMaxConcurrentCheckpoints(n int) {
	if n != 1 {
		e.problem(fmt.Errorf("the number of concurrent checkpoints must be 1, and is %d: "+
			"a subtask seals its working copy for one checkpoint at a time, so a second one could only wait for the first", n))
	}
}

// SetTolerableCheckpointFailureNumber sets how many checkpoints may fail one
// after the other before the job restarts from the newest completed one; 0 by
// default.
func (e *StreamExecutionEnvironment) SetTolerableCheckpointFailureNumber(n uint32) {
	e.checkpoint.TolerableFailedCheckpoints = n
}

// SetNumRetainedCheckpoints sets how many completed checkpoints are kept; 1 by
// default.
func (e *StreamExecutionEnvironment) SetNumRetainedCheckpoints(n uint32) {
	e.checkpoint.NumRetained = n
}

// SetStateBackend says where working state lives.
func (e *StreamExecutionEnvironment) SetStateBackend(b StateBackend) {
	if b == nil {
		e.problem(errors.New("SetStateBackend needs a backend"))
		return
	}
	e.backend = b
}

// SetRestartStrategy says what follows a failure; nothing of restart-strategy.*
// counts then. Without either the server decides: fixed delay without bound where
// checkpoints are disabled, else exponential delay.
func (e *StreamExecutionEnvironment) SetRestartStrategy(r RestartStrategy) {
	if rs, ok := r.(restartStrategy); ok && rs.problem != nil {
		e.problem(rs.problem)
	}
	e.restart = r
}

// SetFlushMaxDelay sets how old a change may get before it is flushed, where
// checkpoints are enabled; 1 second by default.
func (e *StreamExecutionEnvironment) SetFlushMaxDelay(d time.Duration) {
	if d < time.Millisecond {
		e.problem(fmt.Errorf("the flush delay must be at least 1 ms, and is %s", d))
		return
	}
	e.flushDelay = d
}

// SetWorkingCopySize sets how many bytes of state a slot keeps in memory before
// it forgets what it did not use of late; 64 MiB by default.
func (e *StreamExecutionEnvironment) SetWorkingCopySize(bytes int) { e.copyBytes = bytes }

// problem is told by Execute, where it can be told as an error.
func (e *StreamExecutionEnvironment) problem(err error) {
	if err != nil {
		e.problems = append(e.problems, err)
	}
}
