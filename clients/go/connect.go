package holdfast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// connectTimeout is how long a node may take to answer.
const connectTimeout = 5 * time.Second

// Connect connects to a node as a program does that runs a job: by its options, else HOLDFAST_ADDRESS and the other variables
// of GetExecutionEnvironment. It is for what a program does beside its job. The caller closes the connection.
func Connect(ctx context.Context, options ...Option) (*grpc.ClientConn, error) {
	e := GetExecutionEnvironment(options...)
	if len(e.problems) > 0 {
		return nil, errors.Join(e.problems...)
	}
	var errs []error
	for _, address := range e.addresses {
		conn, err := e.dial(address)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", address, err))
			continue
		}
		asked, cancel := context.WithTimeout(ctx, connectTimeout)
		_, err = holdfastv1.NewClusterServiceClient(conn).Describe(asked, &holdfastv1.ClusterServiceDescribeRequest{})
		cancel()
		if err == nil {
			return conn, nil
		}
		if f := slot.NewFatal(err); forbidden(f.Reason) {
			return nil, errors.Join(&StatusError{f.Reason, f.Message, f.Metadata}, conn.Close())
		}
		errs = append(errs, fmt.Errorf("%s: %w", address, err), conn.Close())
	}
	err := fmt.Errorf("no node answers: %w", errors.Join(errs...))
	if e.guessed.where != "" {
		err = fmt.Errorf("%w; %s", err, e.guessed.advice)
	}
	return nil, err
}
