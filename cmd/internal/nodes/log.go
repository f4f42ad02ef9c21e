package nodes

import (
	"errors"
	"io"
	"os"
)

// RotateLog moves the content of a node's log to a file with the suffix .1, once the log has `limit` bytes. The node keeps its file
// open, so the log is copied and emptied. A line that is written between those two steps is lost.
func (n Node) RotateLog(limit int64) error {
	if info, err := os.Stat(n.Log()); err != nil || info.Size() < limit {
		return err
	}
	log, err := os.Open(n.Log())
	if err != nil {
		return err
	}
	defer log.Close()
	older, err := os.Create(n.Log() + ".1")
	if err != nil {
		return err
	}
	_, err = io.Copy(older, log)
	return errors.Join(err, older.Close(), os.Truncate(n.Log(), 0)) // also if the disk is too full for the copy
}
