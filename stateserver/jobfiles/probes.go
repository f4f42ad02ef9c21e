package jobfiles

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// The files of a try are in a directory of their own, so that those of a node that was
// killed are found without looking through all jobs. They count as left at an age that
// no two clocks differ by.
const (
	ProbesDir = "probes"
	probeAge  = time.Hour
)

// DeleteProbes deletes the test files left by nodes that were killed while they checked a directory.
func DeleteProbes(ctx context.Context, dir storage.Storage, now time.Time) error {
	before := now.Add(-probeAge)
	probes := storage.Sub(dir, ProbesDir)
	shared := false // with somebody else's files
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
		return nil // an unfinished upload to S3 does not say whose it is
	}
	_, err := probes.DeleteUnfinished(ctx, "", before)
	return err
}
