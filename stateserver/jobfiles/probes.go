package jobfiles

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// ProbesDir holds the files with which nodes test a directory, so that probe files left by a killed node can be found without
// searching all jobs. A probe file older than probeAge counts as abandoned; that age exceeds any clock skew.
const (
	ProbesDir = "probes"
	probeAge  = time.Hour
)

// DeleteProbes deletes the test files left by nodes that were killed while checking a directory.
func DeleteProbes(ctx context.Context, dir storage.Storage, now time.Time) error {
	before := now.Add(-probeAge)
	probes := storage.Sub(dir, ProbesDir)
	shared := false // whether the directory also has other files
	for info, err := range probes.List(ctx, "") {
		switch {
		case err != nil:
			return err
		case !storage.IsProbe(info.Name):
			shared = true
		case info.Modified.Before(before):
			if err := probes.Delete(ctx, info.Name); err != nil {
				return err
			}
		}
	}
	if shared {
		return nil // an unfinished upload to S3 does not show who started it
	}
	_, err := probes.DeleteUnfinished(ctx, "", before)
	return err
}
