package holdfast

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/internal/engine/job"
	"github.com/holdfast-io/holdfast/internal/grpctls"
)

// DefaultAddress is where a node listens by default.
const DefaultAddress = "127.0.0.1:7070"

// StreamExecutionEnvironment is where a job is built and executed. It is not
// safe for concurrent use.
type StreamExecutionEnvironment struct{ job *job.Environment }

// Option sets what otherwise comes from the environment of the process.
type Option func(*StreamExecutionEnvironment)

// WithAddresses sets the nodes (host:port), instead of HOLDFAST_ADDRESS.
func WithAddresses(addresses ...string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Addresses = addresses }
}

// WithSubmissionID names one act of submitting, instead of
// HOLDFAST_SUBMISSION_ID.
func WithSubmissionID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.SubmissionID = id }
}

// WithProcessID names this process, instead of HOLDFAST_PROCESS_ID.
func WithProcessID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.ProcessID = id }
}

// WithLogger sets where the client logs; standard error by default. Of contents of records it
// has only the first 100 bytes of one that failed.
func WithLogger(log *slog.Logger) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Log = log }
}

// WithTransportCredentials sets how connections are secured, instead of
// HOLDFAST_TLS_CA_FILE and the other variables of TLS.
func WithTransportCredentials(c credentials.TransportCredentials) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Credentials = func(string) credentials.TransportCredentials { return c }
	}
}

// WithToken sets the token by which nodes know this program, instead of HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE.
func WithToken(token string) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Token = grpctls.Token{Value: token, ValueSetting: "WithToken"}
	}
}

// WithTokenFile is WithToken for a file, which is read again for each call.
func WithTokenFile(path string) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Token = grpctls.Token{File: path, FileSetting: "WithTokenFile"}
	}
}

// WithTaskSlots sets how many subtasks this process offers to run, instead of
// HOLDFAST_TASK_SLOTS; as many as the job has by default.
func WithTaskSlots(n int) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Slots = n }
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
	e := &StreamExecutionEnvironment{job.FromProcess()}
	e.job.OpenUserFunction = openRichFunction
	for _, o := range options {
		o(e)
	}
	e.job.Complete()
	return e
}

// AutoParallelism leaves the parallelism to the cluster: as many subtasks as the processes of the job have slots. It follows them
// while the job runs.
const AutoParallelism = -1

// SetParallelism sets the number of subtasks of every operator that has none of its own, over
// HOLDFAST_PARALLELISM. It may be AutoParallelism.
func (e *StreamExecutionEnvironment) SetParallelism(n int) { e.job.Parallelism = n }

// Parallelism is the number of subtasks of every operator that has none of its own.
func (e *StreamExecutionEnvironment) Parallelism() int { return e.job.Parallelism }

// SetMaxParallelism sets the number of key groups; 0 means 128. A
// co-partitioned source must not have more partitions.
func (e *StreamExecutionEnvironment) SetMaxParallelism(n int) { e.job.MaxParallel = n }

// SetFlushMaxDelay sets how old a change may get before it is flushed, where
// checkpoints are enabled; 1 second by default.
func (e *StreamExecutionEnvironment) SetFlushMaxDelay(d time.Duration) {
	if d < time.Millisecond {
		e.job.Problem(fmt.Errorf("the flush delay must be at least 1 ms, and is %s", d))
		return
	}
	e.job.FlushDelay = d
}

// SetWorkingCopySize sets how many bytes of state a slot keeps in memory before
// it forgets what it did not use of late; 64 MiB by default.
func (e *StreamExecutionEnvironment) SetWorkingCopySize(bytes int) { e.job.CopyBytes = bytes }

// Connect connects to a node as a program does that runs a job: by its options, else HOLDFAST_ADDRESS and the other variables
// of GetExecutionEnvironment. It is for what a program does beside its job. The caller closes the connection.
func Connect(ctx context.Context, options ...Option) (*grpc.ClientConn, error) {
	conn, err := GetExecutionEnvironment(options...).job.Connect(ctx)
	return conn, publicError(err)
}
