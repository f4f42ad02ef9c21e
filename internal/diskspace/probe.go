package diskspace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	// A file system counts as full if less than leastFree bytes are free, and less than one part in leastShare.
	leastFree, leastShare = 16 << 20, 50
	probeBytes            = 4 << 10
	// probesDir is the subdirectory for the files of Test. Only Prepare creates it, so it is missing if the directory was emptied or
	// replaced.
	probesDir = "_probes"
	// After a write has found no space, the disk counts as full for shortAtLeast, which suffices for a verdict. Unless space is added, it
	// does so for shortFor.
	shortAtLeast, shortFor = 10 * time.Second, 2 * time.Minute
)

// A `shortage` is a moment at which a write found no space.
type shortage struct {
	at time.Time
	// `room` is the space that jobs had. The disk was full, so that is the size of their files.
	room int64
}

// Prepare makes the directory ready for [Guard.Test]. It does nothing on a nil Guard.
func (g *Guard) Prepare() error {
	if g == nil {
		return nil
	}
	dir := filepath.Join(g.cfg.Dir, probesDir)
	return errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700))
}

// RanOut notes that a write has found no space. The writer's files are about to be removed, which must not look like a repair.
func (g *Guard) RanOut() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.short = shortage{at: time.Now(), room: g.used}
}

// isShort reports whether a write has lately found no space, and the free space has not grown clearly beyond what jobs had then.
func (g *Guard) isShort(free, margin int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if free >= 2*g.short.room+margin && time.Since(g.short.at) > shortAtLeast {
		g.short = shortage{}
	}
	return time.Since(g.short.at) < shortFor
}

// Test returns an error if the directory was emptied, or its file system is full or refuses a small write. It hangs if the disk does.
func (g *Guard) Test() error {
	total, free, err := g.cfg.Space()
	if err != nil {
		return err
	}
	least := min(leastFree, total/leastShare)
	if free < least {
		return fmt.Errorf("the disk is full: %d KiB of %d MiB are free", free>>10, total>>20)
	}
	if g.isShort(free, least) {
		return fmt.Errorf("a write has just found no space on the disk: %d KiB of %d MiB are free", free>>10, total>>20)
	}
	f, err := os.CreateTemp(filepath.Join(g.cfg.Dir, probesDir), "")
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("the directory was emptied, removed or unmounted; mount it again, or restart the node")
	}
	if err != nil {
		return err
	}
	removed := os.Remove(f.Name())
	_, err = f.Write(make([]byte, probeBytes))
	return errors.Join(removed, err, f.Sync(), f.Close())
}
