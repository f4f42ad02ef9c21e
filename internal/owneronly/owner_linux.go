package owneronly

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// socketID is struct inet_diag_sockid of sock_diag(7). Its ports are big-endian.
type socketID struct {
	Port, RemotePort       [2]byte
	Address, RemoteAddress [16]byte
	Interface              uint32
	Cookie                 [2]uint32
}

// diagRequest is a netlink message with struct inet_diag_req_v2.
type diagRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// diagAnswer is struct inet_diag_msg.
type diagAnswer struct {
	_          [4]byte
	ID         socketID
	_          [3]uint32
	UID, Inode uint32
}

// isOwn reports whether this process's user, or root, has the socket that is connected from `remote` to `local`.
func isOwn(local, remote *net.TCPAddr) (bool, error) {
	const all = ^uint32(0)
	request := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: all, ID: socketID{Cookie: [2]uint32{all, all}}}
	request.Header = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	from, to := remote.IP, local.IP
	if from.To4() != nil { // this also finds an IPv6 socket with a mapped address, as Java has
		request.Family, from, to = unix.AF_INET, from.To4(), to.To4()
	}
	copy(request.ID.Address[:], from)
	copy(request.ID.RemoteAddress[:], to)
	binary.BigEndian.PutUint16(request.ID.Port[:], uint16(remote.Port))
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], uint16(local.Port))

	found, err := ask(request)
	switch {
	case errors.Is(err, unix.ENOENT):
		return false, errNoOwner
	case err != nil:
		return false, fmt.Errorf("sock_diag: %w", err)
	case found.Inode == 0, found.ID.RemotePort != request.ID.RemotePort: // without the connection, the kernel returns a listener on that port
		return false, errNoOwner
	}
	return found.UID == 0 || int(found.UID) == os.Geteuid(), nil
}

// ask sends one request to the kernel, which answers before the call returns.
func ask(request diagRequest) (found diagAnswer, err error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return found, err
	}
	defer unix.Close(fd) //nolint:errcheck // nothing is buffered
	message, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return found, err
	}
	if _, err := unix.Write(fd, message); err != nil {
		return found, err
	}
	message = make([]byte, 1024)
	if _, err := unix.Read(fd, message); err != nil {
		return found, err
	}
	kind, body := binary.NativeEndian.Uint16(message[4:]), message[unix.SizeofNlMsghdr:]
	if kind == unix.NLMSG_ERROR {
		return found, unix.Errno(-int32(binary.NativeEndian.Uint32(body)))
	}
	_, err = binary.Decode(body, binary.NativeEndian, &found)
	return found, err
}
