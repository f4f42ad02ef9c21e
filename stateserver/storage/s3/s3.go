// Package s3 stores checkpoints in a bucket of S3 or of a compatible server.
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
	// Endpoint is host:port or a URL. TLS is used unless the scheme is http://.
	Endpoint string
	// PathStyle puts the bucket name into the URL path, and HostStyle puts the bucket name into the host name. If neither is set,
	// the host name is used for the servers of Amazon, Google and Alibaba.
	PathStyle, HostStyle bool
	// Region defaults to AWS_REGION or AWS_DEFAULT_REGION, and then to the region that the bucket reports.
	Region string
	// AccessKey and SecretKey default to AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, then to ~/.aws/credentials, and then to the
	// machine's role. SessionToken accompanies temporary keys.
	AccessKey, SecretKey, SessionToken string
	// Encryption selects server-side encryption: sse-s3, or sse-kms with KMSKey or the bucket's key. If Encryption is empty or
	// "none", the bucket's setting applies.
	Encryption, KMSKey string
	// ACL is the canned ACL of files, as in BucketOwnerFullControl or
	// bucket-owner-full-control.
	ACL string
	// Timeout is how long the server may be silent in the middle of a request. 0 means a minute.
	Timeout time.Duration
}

const (
	defaultEndpoint = "s3.amazonaws.com"

	// `tries` is the maximum number of times that one request is sent. After that, callers retry the whole file if possible.
	tries = 5
)

// NewScheme returns the scheme s3://. All storages of the scheme share connections.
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
		core.SetS3EnableDualstack(false) // the configured host name may be the only one allowed
	}
	return &Scheme{core: core, keys: keys, put: put, hostStyle: c.HostStyle}, nil
}

// lookup decides whether the bucket name goes into the path or the host name. An IP address has no subdomains.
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

// `endpoint` parses an endpoint. It returns host:port, and whether the endpoint uses TLS.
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

// Scheme implements the s3:// scheme. It is safe for concurrent use.
type Scheme struct {
	core *minio.Core
	keys *keys
	put  minio.PutObjectOptions
	// hostStyle is set if the configuration says that each bucket has its own host name.
	hostStyle bool
	// md5 is set once a bucket has required a hash of each request, as buckets with Object Lock do.
	md5 atomic.Bool
}

// Open returns the storage of a bucket and prefix. It sends no request, so a missing bucket is detected only on first use.
func (s *Scheme) Open(_ context.Context, _, dir storage.Location) (storage.Storage, error) {
	if dir.Authority == "" {
		return nil, fmt.Errorf("%w: directory %s names no bucket; write it as s3://bucket/path", storage.ErrInvalidName, dir)
	}
	if err := s3utils.CheckValidBucketName(dir.Authority); err != nil {
		return nil, fmt.Errorf("%w: directory %s: %q is not a valid bucket name: %w", storage.ErrInvalidName, dir, dir.Authority, err)
	}
	return &bucket{core: s.core, s: s, url: dir.String(), name: dir.Authority, prefix: strings.TrimPrefix(dir.Path, "/")}, nil
}

// `bucket` is the storage for one key prefix in an S3 bucket.
type bucket struct {
	core   *minio.Core
	s      *Scheme
	url    string
	name   string
	prefix string // no slash at its ends
}

func (b *bucket) URL() string { return b.url }

func (b *bucket) Close() error { return nil }

// `key` returns the object key for a name. For a directory, the key is the prefix without the trailing slash.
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

// `below` returns the prefix of all objects below dir.
func (b *bucket) below(dir string) string {
	if k := b.key(dir); k != "" {
		return k + "/"
	}
	return ""
}

// nameOf returns the name for an object key.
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
