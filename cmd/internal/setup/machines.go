package setup

import (
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/authority"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
)

// maxMachines is the maximum number of initial members of a cluster.
const maxMachines = 15

// Machines describes a cluster with one node on each of several machines.
type Machines struct {
	// Hosts lists the machines' names or IP addresses, which both clients and other nodes use.
	Hosts          []string
	Port, PeerPort uint16
	// ConfigDir is the directory in which a node's files will be installed on that node's machine.
	ConfigDir string
	// CheckpointDir is the URL of the default directory for checkpoints; it may be empty.
	CheckpointDir string
}

// NodeName returns the name of the node with the zero-based index i.
func NodeName(i int) string { return "n" + strconv.Itoa(i+1) }

var hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$`)

// CheckHost returns an error if no certificate can be issued for a host.
func CheckHost(host string) error {
	if ip := net.ParseIP(host); ip.IsUnspecified() || ip == nil && !hostName.MatchString(host) {
		return exit.Errorf(exit.Usage, "%q is neither the name nor the IP address of a machine; give it without a port", host)
	}
	return nil
}

// Check validates the description before anything is written.
func (m Machines) Check() error {
	switch {
	case len(m.Hosts) > maxMachines:
		return exit.Errorf(exit.Usage, "a new cluster can have at most %d nodes, got %d; three or five are usual", maxMachines, len(m.Hosts))
	case m.Port == 0 || m.PeerPort == 0 || m.Port == m.PeerPort:
		return exit.Errorf(exit.Usage, "--port and --peer-port must be two ports from 1 to 65535")
	case !path.IsAbs(m.ConfigDir):
		return exit.Errorf(exit.Usage, "--config-dir must be an absolute path, got %q", m.ConfigDir)
	case strings.Contains(m.CheckpointDir, ","):
		return exit.Errorf(exit.Usage, "--checkpoint-dir must not contain a comma, which separates allowed roots")
	case m.CheckpointDir != "":
		if _, e := jobspec.Directory(m.CheckpointDir); e != nil {
			return exit.Errorf(exit.Usage, "--checkpoint-dir: %s", e.Message)
		}
	}
	for i, host := range m.Hosts {
		if err := CheckHost(host); err != nil {
			return err
		}
		if slices.Contains(m.Hosts[:i], host) {
			return exit.Errorf(exit.Usage, "the host %s is named twice; each node needs its own machine", host)
		}
	}
	return nil
}

func address(host string, port uint16) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// Addresses returns the client addresses of the nodes.
func (m Machines) Addresses() (all []string) {
	for _, host := range m.Hosts {
		all = append(all, address(host, m.Port))
	}
	return all
}

// Write adds a directory for each machine to the directory that Begin created. None of these directories contains a CA key.
func (m Machines) Write(dir string, nodes *authority.Authority) error {
	for i, host := range m.Hosts {
		own := filepath.Join(dir, NodeName(i))
		if err := os.Mkdir(own, 0o700); err != nil {
			return err
		}
		if _, err := nodes.IssueNode(filepath.Join(own, "node"), NodeName(i), []string{host}, authority.Validity); err != nil {
			return err
		}
		for _, name := range []string{authority.OfNodes + ".crt", authority.OfClients + ".crt", TokensFile} {
			content, err := os.ReadFile(filepath.Join(dir, TLSDir, name))
			if err == nil {
				err = os.WriteFile(filepath.Join(own, name), content, 0o644)
			}
			if err != nil {
				return err
			}
		}
		if err := os.WriteFile(filepath.Join(own, "holdfast.yaml"), []byte(m.configuration(i)), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (m Machines) configuration(i int) string {
	var members []string
	for j, host := range m.Hosts {
		members = append(members, NodeName(j)+"="+address(host, m.PeerPort))
	}
	host, all := m.Hosts[i], "0.0.0.0"
	if net.ParseIP(host) != nil {
		all = host
	}
	file := func(name string) string { return path.Join(m.ConfigDir, name) }
	checkpoints := "# execution.checkpointing.dir: s3://BUCKET/checkpoints"
	if m.CheckpointDir != "" {
		checkpoints = fmt.Sprintf("execution.checkpointing.dir: %q", m.CheckpointDir)
	}
	return fmt.Sprintf(configuration, NodeName(i), address(all, m.Port), address(host, m.Port), address(all, m.PeerPort), address(host, m.PeerPort),
		strings.Join(members, ","), file("node.crt"), file("node.key"), file(authority.OfClients+".crt"), file(authority.OfNodes+".crt"), "group:"+Administrators, file(TokensFile), checkpoints)
}

const configuration = `# Written by holdfast init. docs/reference/configuration.md has all keys.
name: %[1]s
data-dir: /var/lib/holdfast
listen: %[2]q
advertise: %[3]q
peer-listen: %[4]q
peer-advertise: %[5]q
# After the first start, replace this by join: true.
initial-cluster: %[6]q

# With a directory that all nodes reach, the state of jobs can grow beyond memory.
%[13]s

tls.client:
  cert-file: %[7]q
  key-file: %[8]q
  ca-file: %[9]q
  certificate-optional: true
tls.peer:
  cert-file: %[7]q
  key-file: %[8]q
  ca-file: %[10]q

access:
  administrators: %[11]q
  tokens.file: %[12]q
`
