package storage

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// These are the names in Flink's layout of a job's directory.
const (
	MetadataName = "_metadata"
	SharedDir    = "shared"
	TaskOwnedDir = "taskowned"
)

// maxName limits the length of a whole name. It is S3's maximum key length, minus room for the directory's prefix.
const maxName = 768

// maxElement limits one element of a name, leaving space for the prefix of an unfinished file.
const maxElement = 220

// CheckName refuses an invalid file name. A name consists of elements separated by slashes, each with 1 to 220 bytes of [A-Za-z0-9._=@+-] and
// no leading dot.
func CheckName(name string) error {
	if len(name) > maxName {
		return fmt.Errorf("%w: %q... has %d bytes, more than %d", ErrInvalidName, name[:32], len(name), maxName)
	}
	for element := range strings.SplitSeq(name, "/") {
		switch {
		case element == "":
			return fmt.Errorf("%w: %q has an empty element", ErrInvalidName, name)
		case element[0] == '.':
			return fmt.Errorf("%w: %q has an element that begins with a dot", ErrInvalidName, name)
		case len(element) > maxElement:
			return fmt.Errorf("%w: an element of %q has %d bytes, more than %d", ErrInvalidName, name, len(element), maxElement)
		}
		for _, c := range []byte(element) {
			if !nameByte(c) {
				return fmt.Errorf("%w: %q has the invalid byte %q", ErrInvalidName, name, c)
			}
		}
	}
	return nil
}

func nameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("._=@+-", c) >= 0
}

// CheckpointDir returns the directory of a checkpoint, chk-N, relative to the job's directory.
func CheckpointDir(id uint64) string { return "chk-" + strconv.FormatUint(id, 10) }

func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // crypto/rand never fails: it ends the process instead
	return hex.EncodeToString(b)
}
