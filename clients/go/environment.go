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

// DefaultAddress is the address on which a node listens by default.
const DefaultAddress = "127.0.0.1:7070"

// StreamExecutionEnvironment builds a job and executes it. It is not safe for concurrent use.
type StreamExecutionEnvironment struct{ job *job.Environment }

// Option overrides a setting that would otherwise come from an environment variable or a default.
type Option func(*StreamExecutionEnvironment)

// WithAddresses sets the addresses of the nodes (host:port). It overrides HOLDFAST_ADDRESS.
func WithAddresses(addresses ...string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Addresses = addresses }
}

// WithSubmissionID sets the id that identifies this submission of the job. It overrides HOLDFAST_SUBMISSION_ID.
func WithSubmissionID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.SubmissionID = id }
}

// WithProcessID sets the id of this process. It overrides HOLDFAST_PROCESS_ID.
func WithProcessID(id string) Option {
	return func(e *StreamExecutionEnvironment) { e.job.ProcessID = id }
}

// WithLogger sets the client's logger; the default writes to standard error. The client logs no record contents, except the first
// 100 bytes of a record that failed.
func WithLogger(log *slog.Logger) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Log = log }
}

// WithTransportCredentials sets how connections to nodes are secured. It overrides HOLDFAST_TLS_CA_FILE and the other TLS
// variables.
func WithTransportCredentials(c credentials.TransportCredentials) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Credentials = func(string) credentials.TransportCredentials { return c }
	}
}

// WithToken sets the token that authenticates this program. It overrides HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE.
func WithToken(token string) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Token = grpctls.Token{Value: token, ValueSetting: "WithToken"}
	}
}

// WithTokenFile is like [WithToken], but reads the token from a file before each call to a node.
func WithTokenFile(path string) Option {
	return func(e *StreamExecutionEnvironment) {
		e.job.Token = grpctls.Token{File: path, FileSetting: "WithTokenFile"}
	}
}

// WithTaskSlots sets how many subtasks this process offers to run. It overrides HOLDFAST_TASK_SLOTS. By default a process offers
// to run all subtasks of the job.
func WithTaskSlots(n int) Option {
	return func(e *StreamExecutionEnvironment) { e.job.Slots = n }
}

// GetExecutionEnvironment returns an environment that is configured by the options and by these environment variables:
//
//	HOLDFAST_ADDRESS          the nodes, separated by commas; by default this machine's local
//	                          cluster (holdfast cluster start), or else DefaultAddress
//	HOLDFAST_JOB_NAME         overrides the name that is passed to Execute
//	HOLDFAST_PARALLELISM      the default parallelism of operators
//	HOLDFAST_TASK_SLOTS       see WithTaskSlots
//	HOLDFAST_SUBMISSION_ID    see WithSubmissionID
//	HOLDFAST_PROCESS_ID       see WithProcessID
//	HOLDFAST_TLS_CA_FILE      turns on TLS; TLS files are read again for each connection
//	HOLDFAST_TLS_CERT_FILE    the client certificate, with HOLDFAST_TLS_KEY_FILE
//	HOLDFAST_TLS_SERVER_NAME  the name in the nodes' certificates, if it is not the host name
//	HOLDFAST_TOKEN            the program's token, or use HOLDFAST_TOKEN_FILE; it is sent only
//	                          over TLS, loopback or a Unix socket
//	HOLDFAST_RELEASE          the program's version; a different version takes over the job. By
//	                          default it is the commit of the build or a hash of the executable
//	HOLDFAST_READY_FILE       answers readiness probes, as does HOLDFAST_READY_ADDRESS
//
// Job settings that the program leaves unset come from the file named by HOLDFAST_CONFIG, and from variables such as
// HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL; docs/reference/configuration.md lists them. Execute reports invalid settings.
func GetExecutionEnvironment(options ...Option) *StreamExecutionEnvironment {
	e := &StreamExecutionEnvironment{job.FromProcess()}
	e.job.OpenUserFunction = openRichFunction
	for _, o := range options {
		o(e)
	}
	e.job.Complete()
	return e
}

// AutoParallelism lets the cluster choose the parallelism: one subtask for each slot that the job's processes offer. The cluster
// rescales the job when processes come and go.
const AutoParallelism = -1

// SetParallelism sets the number of subtasks for operators that do not set their own. n may be [AutoParallelism]. It overrides
// HOLDFAST_PARALLELISM.
func (e *StreamExecutionEnvironment) SetParallelism(n int) { e.job.Parallelism = n }

// Parallelism returns the number of subtasks for operators that do not set their own.
func (e *StreamExecutionEnvironment) Parallelism() int { return e.job.Parallelism }

// SetMaxParallelism sets the number of key groups, which is the highest parallelism that the job can be rescaled to. If n is 0,
// restored state keeps its number of key groups, and a new job gets 720 on rocksdb and 128 on other backends. With
// [KeyByCoPartitioned], the source must not have more partitions than this.
func (e *StreamExecutionEnvironment) SetMaxParallelism(n int) { e.job.MaxParallel = n }

// SetFlushMaxDelay limits how long a change of state waits before it is sent to the node. In a job with checkpoints, a change waits
// for the next checkpoint, but at most five times d. Without checkpoints each batch is sent. The default for d is 1 second.
func (e *StreamExecutionEnvironment) SetFlushMaxDelay(d time.Duration) {
	if d < time.Millisecond {
		e.job.Problem(fmt.Errorf("the flush delay must be at least 1 ms, got %s", d))
		return
	}
	e.job.FlushDelay = d
}

// SetWorkingCopySize sets how many bytes of state each slot caches in the program's memory. Above that size, entries that were not
// used recently are evicted. The default is 128 MiB (state.working-copy.size).
func (e *StreamExecutionEnvironment) SetWorkingCopySize(bytes int) { e.job.CopyBytes = bytes }

// Connect returns a gRPC connection to a node, for calls to the cluster's services. It finds the node and the credentials as
// [GetExecutionEnvironment] does. The caller must close the connection.
func Connect(ctx context.Context, options ...Option) (*grpc.ClientConn, error) {
	conn, err := GetExecutionEnvironment(options...).job.Connect(ctx)
	return conn, publicError(err)
}
