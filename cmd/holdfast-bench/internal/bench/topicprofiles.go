package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
)

// TopicProfiles are files for profiles of the first peer in its measured time; "": none. The
// second round has .2 behind their names, and so on.
type TopicProfiles struct {
	CPU, Memory string
	// Node is for the CPU profile of the node that took most.
	Node string
}

// of returns where the i-th peer has its profiles of a round.
func (p TopicProfiles) of(i, round int) TopicProfiles {
	if i != 0 {
		return TopicProfiles{}
	}
	name := func(file string) string {
		if file != "" && round > 0 {
			file += "." + strconv.Itoa(round+1)
		}
		return file
	}
	return TopicProfiles{name(p.CPU), name(p.Memory), name(p.Node)}
}

// nodeFlags returns what nodes need for them.
func (p TopicProfiles) nodeFlags() []string {
	if p.Node == "" {
		return nil
	}
	return []string{"--debug-pprof"}
}

// nodeProfile is a CPU profile that a node takes.
type nodeProfile struct {
	data []byte
	err  error
}

// profileNodes lets each node take a profile of d from now on.
func profileNodes(ctx context.Context, nodes []node, d time.Duration) (out []chan nodeProfile) {
	seconds := max(1, int(math.Round(d.Seconds())))
	for _, n := range nodes {
		taken := make(chan nodeProfile, 1)
		out = append(out, taken)
		bug.Go(func() {
			data, err := get(ctx, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.metrics, seconds))
			taken <- nodeProfile{data, err}
		})
	}
	return out
}

func get(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	r, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK {
		err = errors.Join(err, fmt.Errorf("%s: %s", url, r.Status))
	}
	return data, errors.Join(err, r.Body.Close())
}

// keep writes a profile to a file.
func (p nodeProfile) keep(file string) error {
	if p.err != nil {
		return fmt.Errorf("take the CPU profile of a node: %w", p.err)
	}
	return os.WriteFile(file, p.data, 0o600)
}
