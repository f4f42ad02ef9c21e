package diskspace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

const (
	// A file system counts as full if less than leastFree bytes are free, and less than one part in leastShare.
	leastFree, leastShare = 16 << 20, 50
	probeBytes            = 4 << 10
)

// Test returns an error if the directory's file system is full, or refuses a small write. It hangs if the file system does.
func (g *Guard) Test() error {
	total, free, err := g.cfg.Space()
	if err != nil {
		return err
	}
	if free < min(leastFree, total/leastShare) {
		return fmt.Errorf("the disk is full: %d KiB of %d MiB are free", free>>10, total>>20)
	}
	f, err := os.CreateTemp(g.cfg.Dir, "probe-")
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the first writer creates the directory
	}
	if err != nil {
		return err
	}
	removed := os.Remove(f.Name())
	_, err = f.Write(make([]byte, probeBytes))
	return errors.Join(removed, err, f.Close())
}
