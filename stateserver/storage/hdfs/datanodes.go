package hdfs

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// excludedFor is how long a dead data node is avoided. A name node keeps offering it for about as long.
	excludedFor = 10 * time.Minute
	// answerTimeout is how long a data node may take to show that it is alive.
	answerTimeout = 2 * time.Second
)

// A dataNode is a server that stores blocks.
type dataNode struct {
	address string
	// `info` is the name node's description of it, an encoded DatanodeInfoProto.
	info string
}

// dataNodes knows where the open files of a client go, and which data nodes are dead. It is safe for concurrent use.
type dataNodes struct {
	byHostname bool

	mu sync.Mutex
	// `pipelines` has the data nodes of the current block of each file, by the file's path.
	pipelines map[string][]dataNode
	// `dead` is indexed by address.
	dead map[string]deadNode
}

type deadNode struct {
	dataNode
	at time.Time
}

func newDataNodes(byHostname bool) *dataNodes {
	return &dataNodes{byHostname: byHostname, pipelines: map[string][]dataNode{}, dead: map[string]deadNode{}}
}

// `excluded` returns the data nodes that new blocks must avoid.
func (d *dataNodes) excluded() (nodes []dataNode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.dead, func(_ string, n deadNode) bool { return time.Since(n.at) > excludedFor })
	for _, n := range d.dead {
		nodes = append(nodes, n.dataNode)
	}
	return nodes
}

// `assign` records the pipeline of a file. An empty pipeline forgets the file.
func (d *dataNodes) assign(path string, pipeline []dataNode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pipelines[path] = pipeline
	if len(pipeline) == 0 {
		delete(d.pipelines, path)
	}
}

// `blame` takes the error of a write, and excludes the file's data nodes that do not answer. It adds their addresses to the error. It also
// readmits the excluded data nodes that answer, since the write may have failed for lack of them.
func (d *dataNodes) blame(ctx context.Context, path string, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	suspects := d.excluded()
	d.mu.Lock()
	suspects = append(suspects, d.pipelines[path]...)
	d.mu.Unlock()
	var silent []string
	var checks sync.WaitGroup
	for _, n := range suspects {
		checks.Go(func() {
			alive := answers(n.address)
			d.mu.Lock()
			defer d.mu.Unlock()
			delete(d.dead, n.address)
			if !alive {
				d.dead[n.address] = deadNode{n, time.Now()}
				silent = append(silent, n.address)
			}
		})
	}
	checks.Wait()
	if len(silent) == 0 {
		return err
	}
	slices.Sort(silent)
	return &silentNodes{slices.Compact(silent), err}
}

// silentNodes is the error of a write for which data nodes did not answer.
type silentNodes struct {
	addresses []string
	cause     error
}

func (e *silentNodes) Unwrap() error { return e.cause }

func (e *silentNodes) Error() string {
	return "no answer from the data node " + strings.Join(e.addresses, " or ")
}

// `answers` reports whether a data node accepts a connection, and closes it when it gets no request.
func answers(address string) bool {
	conn, err := net.DialTimeout("tcp", address, answerTimeout)
	if err != nil {
		return false
	}
	defer conn.Close()
	if errors.Join(conn.SetDeadline(time.Now().Add(answerTimeout)), conn.(*net.TCPConn).CloseWrite()) != nil {
		return false
	}
	_, err = conn.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded)
}
