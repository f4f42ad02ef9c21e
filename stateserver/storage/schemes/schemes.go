// Package schemes builds the checkpoint storage registry of a node or a command, with every scheme of this build.
package schemes

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/file"
	"github.com/holdfast-io/holdfast/stateserver/storage/hdfs"
	"github.com/holdfast-io/holdfast/stateserver/storage/s3"
)

// Config holds the settings of all storage schemes.
type Config struct {
	// AllowedRoots are the URLs of the directories below which jobs and callers may place their own directories.
	AllowedRoots []string
	S3           config.S3
	// NoFsync skips syncing to disk. It is for tests and benchmarks.
	NoFsync bool
}

// New creates the registry of a node without connecting to anything. The error for an invalid root or endpoint names the configuration key.
func New(c Config) (*storage.Registry, error) {
	all, err := c.schemes()
	if err != nil {
		return nil, err
	}
	roots, err := storage.ParseRoots(c.AllowedRoots)
	if err != nil {
		return nil, fmt.Errorf("storage.allowed-roots: %w", err)
	}
	r := storage.NewRegistry(roots, all)
	for _, root := range c.AllowedRoots {
		if _, _, err := r.Check(root); err != nil {
			return nil, fmt.Errorf("storage.allowed-roots: %w", err)
		}
	}
	return r, nil
}

func (c Config) schemes() (map[string]storage.Scheme, error) {
	bucket, err := s3.NewScheme(s3.Config{
		Endpoint: c.S3.Endpoint, PathStyle: c.S3.PathStyle, HostStyle: c.S3.HostStyle, Region: c.S3.Region,
		AccessKey: c.S3.AccessKey, SecretKey: c.S3.SecretKey, SessionToken: c.S3.SessionToken,
		Encryption: c.S3.Encryption, KMSKey: c.S3.KMSKey, ACL: c.S3.ACL, Timeout: c.S3.Timeout,
	})
	if err != nil {
		return nil, err
	}
	return map[string]storage.Scheme{"file": file.Scheme{NoFsync: c.NoFsync}, "s3": bucket, "hdfs": hdfs.Scheme{}}, nil
}
