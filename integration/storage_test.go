//go:build full

package integration

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
	"github.com/holdfast-io/holdfast/stateserver/storage/s3/s3test"
)

func TestMountLate_Rocksdb(t *testing.T) {
	scenario.MountLate(t, harness.InProcess(t, harness.Options{}), "rocksdb")
}

// TestHidden: one node does not allow the directory from its restart on.
func TestHidden(t *testing.T) {
	const blind = 1
	root := "file://" + t.TempDir()
	var hidden atomic.Bool
	c := harness.InProcess(t, harness.Options{Tune: func(n harness.Node, cfg *daemon.Config) {
		if n.Index != blind || !hidden.Load() {
			cfg.AllowedRoots = append(cfg.AllowedRoots, root)
		}
	}})
	scenario.Hidden(t, c, root+"/jobs", blind, func() { hidden.Store(true) })
}

// TestS3_PassesByItself: a job on an S3 that is slow, stalls, refuses and calls good
// credentials expired, one after the other. A job that is submitted meanwhile is refused for
// what never heals.
func TestS3_PassesByItself(t *testing.T) {
	server := s3test.New(t)
	c := harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.AllowedRoots = append(cfg.AllowedRoots, "s3a://ckpt")
		cfg.S3 = config.S3{Endpoint: server.URL, Region: "us-east-1", AccessKey: "made", SecretKey: "up", Timeout: 500 * time.Millisecond}
	}})
	fault := func(name string, f s3test.Fault) scenario.Unavailable {
		return scenario.Unavailable{Name: name, Begin: func() func() { return server.Inject(f) }}
	}
	scenario.NeverHeals(t, c, "s3a://ckpt/jobs", fault("another region", s3test.Refuse(http.StatusMovedPermanently, "PermanentRedirect", "Use the specified endpoint.")), "set s3.region to the region of the bucket")
	scenario.NeverHeals(t, c, "s3a://ckpt/jobs", fault("a disabled key", s3test.Refuse(http.StatusBadRequest, "KMS.DisabledException", "The key is disabled.")), "look at the key of s3.sse.kms.key-id")
	scenario.PassesByItself(t, c, "rocksdb", "s3a://ckpt/jobs", []scenario.Unavailable{
		fault("a slow server", s3test.Slow(200*time.Millisecond)),
		fault("a server that stalls in the middle of a body", s3test.Stall()),
		fault("a server that says nothing", s3test.Silent()),
		fault("503", s3test.Refuse(http.StatusServiceUnavailable, "SlowDown", "Please reduce your request rate.")),
		fault("301", s3test.Refuse(http.StatusMovedPermanently, "PermanentRedirect", "Use the specified endpoint.")),
		fault("400", s3test.Refuse(http.StatusBadRequest, "KMS.DisabledException", "The key is disabled.")),
		fault("403", s3test.Refuse(http.StatusForbidden, "AccessDenied", "Access Denied.")),
		fault("expired credentials", s3test.Refuse(http.StatusBadRequest, "ExpiredToken", "The provided token has expired.")),
	})
	for _, k := range server.Keys() {
		if !strings.HasPrefix(k, "ckpt/jobs/") {
			t.Errorf("%s is written outside of the job's directory", k)
		}
	}
}
