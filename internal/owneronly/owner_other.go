//go:build !linux

package owneronly

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
)

// isOwn reports whether this process's user has the socket that is connected from `remote` to `local`.
func isOwn(local, remote *net.TCPAddr) (bool, error) {
	// lsof exits with 1 if it finds nothing.
	out, err := exec.Command("/usr/sbin/lsof", "-nPw", "-Fn", "-a", "-u", strconv.Itoa(os.Geteuid()), "-iTCP:"+strconv.Itoa(remote.Port)).Output()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		return false, err
	}
	return bytes.Contains(out, fmt.Appendf(nil, "\nn%s->%s\n", remote, local)), nil
}
