package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// lockStateDir creates the directory for working state and locks it until the returned file is closed or the process ends. A node
// that starts deletes the working state that it finds there, so no other node may be using the directory.
func lockStateDir(dir string) (*os.File, error) {
	if info, err := os.Lstat(dir); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return nil, fmt.Errorf("%s must be a directory of this node, but is a symbolic link: remove the link, and set state.directory to keep working state on another disk", dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory for working state: %w", err)
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("open the directory for working state: %w", err)
	}
	// Any other error comes from a file system that cannot lock directories, which is no reason not to start.
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("another node keeps its working state in %s: give each node a state.directory of its own", dir), f.Close())
	}
	return f, nil
}
