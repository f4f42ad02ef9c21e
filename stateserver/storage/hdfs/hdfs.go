// Package hdfs stores checkpoints in HDFS, using the native HDFS protocol.
package hdfs

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path"
	"strconv"
	"strings"

	"github.com/colinmarc/hdfs/v2"
	"github.com/colinmarc/hdfs/v2/hadoopconf"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	defaultPort = "8020"

	dirMode, fileMode = 0o750, 0o644
)

// Scheme is hdfs://. A host without a port may be a name service from HADOOP_CONF_DIR. Such a name stands for the service's name
// nodes. For any other host without a port, the port is 8020. A Scheme is safe for concurrent use.
type Scheme struct {
	// User is sent to the name node. It defaults to HADOOP_USER_NAME, and then to the user of the process.
	User string
}

// Open connects to the name node and returns the storage of dir.
func (s Scheme) Open(_ context.Context, root, dir storage.Location) (storage.Storage, error) {
	options, conf, err := s.options(dir.Authority)
	if err != nil {
		return nil, &storage.Error{Op: "open", URL: dir.String(), Kind: storage.ErrRejected, Err: err}
	}
	nodes := newDataNodes(options.UseDatanodeHostname)
	options.NamenodeDialFunc = nodes.watching(options.NamenodeDialFunc)
	client, err := hdfs.NewClient(options)
	if err != nil {
		return nil, &storage.Error{
			Op: "open", URL: dir.String(), Kind: storage.ErrUnavailable, Err: err, Remedy: "check that the name node is running and that the address is right",
		}
	}
	st := &tree{client: client, nodes: nodes, url: dir.String(), dir: dir.Path + "/"}
	err = st.prepare(options, conf)
	if err == nil {
		err = st.checkRoot(root, dir)
	}
	if err != nil {
		_ = client.Close()
		return nil, err
	}
	return st, nil
}

func (s Scheme) options(authority string) (hdfs.ClientOptions, hadoopconf.HadoopConf, error) {
	conf, err := hadoopconf.LoadFromEnvironment()
	if err != nil {
		return hdfs.ClientOptions{}, nil, fmt.Errorf("configuration of Hadoop: %w", err)
	}
	options := hdfs.ClientOptionsFromConf(conf)
	if options.KerberosClient != nil {
		return options, nil, errors.New("HADOOP_CONF_DIR asks for kerberos authentication, which is not supported")
	}
	options.Addresses = addresses(conf, authority)
	connect := dialTimeout
	if len(options.Addresses) > 1 {
		connect = nextTimeout
	}
	options.NamenodeDialFunc, options.DatanodeDialFunc = dial(connect, nameNodeTimeout), dial(dialTimeout, dataNodeTimeout)
	if options.User, err = s.user(); err != nil {
		return options, nil, fmt.Errorf("find the name of the current user: %w; set HADOOP_USER_NAME", err)
	}
	return options, conf, nil
}

// `addresses` returns the name nodes of a name service, or the single host.
func addresses(conf hadoopconf.HadoopConf, authority string) []string {
	const key = "dfs.namenode.rpc-address."
	if a := conf[key+authority]; a != "" {
		return []string{a}
	}
	var found []string
	for _, node := range strings.Split(conf["dfs.ha.namenodes."+authority], ",") {
		if a := conf[key+authority+"."+strings.TrimSpace(node)]; a != "" {
			found = append(found, a)
		}
	}
	if len(found) > 0 {
		return found
	}
	if _, _, err := net.SplitHostPort(authority); err != nil {
		return []string{net.JoinHostPort(authority, defaultPort)}
	}
	return []string{authority}
}

func (s Scheme) user() (string, error) {
	for _, name := range []string{s.User, os.Getenv("HADOOP_USER_NAME")} {
		if name != "" {
			return name, nil
		}
	}
	u, err := user.Current()
	if err != nil {
		return "", err
	}
	return u.Username, nil
}

// `tree` is the storage for one HDFS directory.
type tree struct {
	client *hdfs.Client
	nodes  *dataNodes
	url    string
	dir    string // with a slash at its end

	replication int   // of files
	blockSize   int64 // of files, in bytes
}

// prepare fills the client's caches before the client is shared, because the client does not lock its caches. prepare refuses a
// cluster that requires protected data transfer, because the cache for that mode cannot be filled here.
func (t *tree) prepare(options hdfs.ClientOptions, conf hadoopconf.HadoopConf) error {
	defaults, err := t.client.ServerDefaults()
	if err != nil {
		return t.wrap("open", "", err)
	}
	if defaults.EncryptDataTransfer || options.DataTransferProtection != "" {
		return &storage.Error{
			Op: "open", URL: t.url, Kind: storage.ErrRejected,
			Err: errors.New("protected data transfer (dfs.encrypt.data.transfer, dfs.data.transfer.protection) is not supported"),
		}
	}
	t.replication = int(sizeOf(conf["dfs.replication"], int64(defaults.Replication)))
	t.blockSize = sizeOf(conf["dfs.blocksize"], defaults.BlockSize)
	return nil
}

// sizeOf parses a number in Hadoop's configuration, such as 134217728 or 128m. It returns `otherwise` if there is no number.
func sizeOf(text string, otherwise int64) int64 {
	text = strings.ToLower(strings.TrimSpace(text))
	factor := int64(1)
	for i, unit := range []string{"k", "m", "g"} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			text, factor = number, int64(1)<<(10*(i+1))
		}
	}
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n > 0 {
		return n * factor
	}
	return otherwise
}

// checkRoot verifies that the root exists, and that the existing part of the path is a directory.
func (t *tree) checkRoot(root, dir storage.Location) error {
	if _, err := t.client.Stat(root.Path + "/"); err != nil {
		e := t.error("open the root", "", err)
		e.URL = root.String()
		if errors.Is(e.Kind, storage.ErrNotFound) {
			e.Remedy = "create it with `hdfs dfs -mkdir`: Holdfast never creates a missing root"
		}
		return e
	}
	info, err := t.client.Stat(dir.Path + "/")
	if err == nil && !info.IsDir() {
		return &storage.Error{Op: "open", URL: t.url, Kind: storage.ErrInvalidName, Err: errors.New("it is a file; a directory is needed")}
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return t.wrap("open", "", err)
	}
	return nil
}

func (t *tree) URL() string { return t.url }

func (t *tree) Close() error { return t.client.Close() }

// `at` returns the full path of the given name.
func (t *tree) at(name string) string { return path.Join(t.dir, name) }

func (t *tree) checkFile(op, name string) error {
	if err := storage.CheckName(name); err != nil {
		return &storage.Error{Op: op, URL: t.url, Kind: storage.ErrInvalidName, Err: err}
	}
	return nil
}

func (t *tree) checkDir(op, dir string) error {
	if dir == "" {
		return nil
	}
	return t.checkFile(op, dir)
}
