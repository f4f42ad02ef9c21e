// Package s3 keeps checkpoints in a bucket of S3 or of a server that speaks its
// protocol.
package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// Config holds the address, credentials and options for an S3 server. The zero value means Amazon S3 with credentials from the environment.
type Config struct {
	// Endpoint is host:port or a URL; http:// is plain, everything else TLS.
	Endpoint string
	// PathStyle puts the bucket into the path, HostStyle into the host name. With neither
	// it is in the host name where the server is Amazon's, Google's or Alibaba's.
	PathStyle, HostStyle bool
	// Region, else AWS_REGION or AWS_DEFAULT_REGION, else the bucket is asked.
	Region string
	// AccessKey and SecretKey, else AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, else
	// ~/.aws/credentials, else the role of the machine. SessionToken is that of keys that
	// expire.
	AccessKey, SecretKey, SessionToken string
	// Encryption is how the server is to encrypt what it keeps: sse-s3, or sse-kms with
	// KMSKey or the bucket's own. Empty or none: as the bucket says.
	Encryption, KMSKey string
	// ACL is the canned ACL of files, as in BucketOwnerFullControl or
	// bucket-owner-full-control.
	ACL string
	// Timeout is how long the server may be silent in the middle of a request. 0: a minute.
	Timeout time.Duration
}

const (
	defaultEndpoint = "s3.amazonaws.com"

	// tries is how often one request is sent; beyond that the whole file is tried
	// again by those who can.
	tries = 5
)

// NewScheme returns the scheme s3://. All its storages share their connections.
func NewScheme(c Config) (*Scheme, error) {
	host, secure, err := endpoint(c.Endpoint)
	if err != nil {
		return nil, err
	}
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return nil, errors.New("s3.access-key and s3.secret-key must be set together or not at all")
	}
	put, err := c.putOptions()
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(secure, cmp.Or(c.Timeout, defaultTimeout))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	keys := newKeys(c.sources())
	core, err := minio.NewCore(host, &minio.Options{
		Creds: credentials.New(keys), Secure: secure, Transport: redirects{transport}, Region: c.region(), BucketLookup: c.lookup(host), MaxRetries: tries,
	})
	if err != nil {
		return nil, fmt.Errorf("s3.endpoint %q: %w", c.Endpoint, err)
	}
	if c.Endpoint != "" {
		core.SetS3EnableDualstack(false) // the name that was given may be all that is allowed
	}
	return &Scheme{core: core, keys: keys, put: put, hostStyle: c.HostStyle}, nil
}

// lookup returns where the bucket stands. An IP address has no names below it.
func (c Config) lookup(host string) minio.BucketLookupType {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		name = host
	}
	switch {
	case c.PathStyle:
		return minio.BucketLookupPath
	case c.HostStyle && net.ParseIP(strings.Trim(name, "[]")) == nil:
		return minio.BucketLookupDNS
	default:
		return minio.BucketLookupAuto
	}
}

// endpoint splits an endpoint into host:port and whether it has TLS.
func endpoint(s string) (host string, secure bool, err error) {
	if s == "" {
		return defaultEndpoint, true, nil
	}
	if !strings.Contains(s, "://") {
		s = "https://" + s
	}
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return "", false, fmt.Errorf("s3.endpoint %q is neither host:port nor http(s)://host:port", s)
	}
	return u.Host, u.Scheme == "https", nil
}

func (c Config) region() string {
	for _, r := range []string{c.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")} {
		if r != "" {
			return r
		}
	}
	return ""
}

// Scheme is s3://. It may be used concurrently.
type Scheme struct {
	core *minio.Core
	keys *keys
	put  minio.PutObjectOptions
	// hostStyle: somebody has said that the server has a host name for each bucket.
	hostStyle bool
	// md5: a bucket has asked for the hash of each request, as those with Object Lock do.
	md5 atomic.Bool
}

// Open returns the storage of a bucket and prefix. It sends no request, so a missing bucket shows only on first use.
func (s *Scheme) Open(_ context.Context, _, dir storage.Location) (storage.Storage, error) {
	if dir.Authority == "" {
		return nil, fmt.Errorf("%w: directory %s names no bucket; it is written like s3://bucket/path", storage.ErrInvalidName, dir)
	}
	if err := s3utils.CheckValidBucketName(dir.Authority); err != nil {
		return nil, fmt.Errorf("%w: directory %s: %q is not a valid bucket name: %w", storage.ErrInvalidName, dir, dir.Authority, err)
	}
	return &bucket{core: s.core, s: s, url: dir.String(), name: dir.Authority, prefix: strings.TrimPrefix(dir.Path, "/")}, nil
}

// bucket is a prefix of a bucket.
type bucket struct {
	core   *minio.Core
	s      *Scheme
	url    string
	name   string
	prefix string // no slash at its ends
}

func (b *bucket) URL() string { return b.url }

func (b *bucket) Close() error { return nil }

// key returns the object of a name, or the prefix of a directory's objects without its
// slash.
func (b *bucket) key(name string) string {
	switch {
	case b.prefix == "":
		return name
	case name == "":
		return b.prefix
	default:
		return b.prefix + "/" + name
	}
}

// below returns the prefix of all objects below dir.
func (b *bucket) below(dir string) string {
	if k := b.key(dir); k != "" {
		return k + "/"
	}
	return ""
}

// name is the name of an object.
func (b *bucket) nameOf(key string) string { return strings.TrimPrefix(key, b.below("")) }

func (b *bucket) checkFile(op, name string) error {
	if err := storage.CheckName(name); err != nil {
		return &storage.Error{Op: op, URL: b.url, Kind: storage.ErrInvalidName, Err: err}
	}
	return nil
}

func (b *bucket) checkDir(op, dir string) error {
	if dir == "" {
		return nil
	}
	return b.checkFile(op, dir)
}
