package s3

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

func TestEndpoint_Table(t *testing.T) {
	for _, c := range []struct {
		in, host string
		secure   bool
		wrong    bool
	}{
		{"", "s3.amazonaws.com", true, false},
		{"minio:9000", "minio:9000", true, false},
		{"http://127.0.0.1:9000", "127.0.0.1:9000", false, false},
		{"https://s3.example.com/", "s3.example.com", true, false},
		{"ftp://x", "", false, true},
		{"http://x/bucket", "", false, true},
		{"http://user:pw@x", "", false, true},
		{"http://", "", false, true},
	} {
		host, secure, err := endpoint(c.in)
		if host != c.host || secure != c.secure || (err != nil) != c.wrong {
			t.Errorf("endpoint %q is %q, %v, %v", c.in, host, secure, err)
		}
	}
}

func TestCredentials_FromTheEnvironment(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "from-env")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "token")
	for _, c := range []struct {
		cfg  Config
		want string
	}{
		{Config{}, "from-env secret token"}, {Config{AccessKey: "a", SecretKey: "s"}, "a s "},
		{Config{AccessKey: "a", SecretKey: "s", SessionToken: "t"}, "a s t"},
	} {
		v, err := newKeys(c.cfg.sources()).Retrieve()
		if got := v.AccessKeyID + " " + v.SecretAccessKey + " " + v.SessionToken; err != nil || got != c.want {
			t.Errorf("credentials %q, %v; want %q", got, err, c.want)
		}
	}
	t.Setenv("AWS_REGION", "eu-north-1")
	if r := (Config{}).region(); r != "eu-north-1" {
		t.Errorf("region %q", r)
	}
}

func TestErrors_Kinds(t *testing.T) {
	keys := newKeys(Config{AccessKey: "a", SecretKey: "s"}.sources())
	if _, err := keys.Retrieve(); err != nil {
		t.Fatal(err)
	}
	b := &bucket{url: "s3://b/p", name: "b", s: &Scheme{keys: keys, hostStyle: true}}
	for _, c := range []struct {
		err       error
		kind      error
		permanent bool
		text      string
	}{
		{minio.ErrorResponse{Code: "NoSuchKey", Message: "none"}, storage.ErrNotFound, true, "read s3://b/p/f: none (NoSuchKey)"},
		{minio.ErrorResponse{Code: "NoSuchBucket"}, storage.ErrNotFound, true, "make the bucket b, or name another one"},
		{minio.ErrorResponse{Code: "AccessDenied"}, storage.ErrAccessDenied, true, "let the key of the nodes read, write, list and delete below s3://b/p"},
		{minio.ErrorResponse{Code: "SignatureDoesNotMatch"}, storage.ErrAccessDenied, true, "look at AWS_ACCESS_KEY_ID"},
		{minio.ErrorResponse{Code: "XMinioStorageFull"}, storage.ErrNoSpace, true, "free space there"},
		{minio.ErrorResponse{Code: "Odd", StatusCode: 403}, storage.ErrAccessDenied, true, ""},
		{minio.ErrorResponse{Code: "Odd", StatusCode: 507}, storage.ErrNoSpace, true, ""},
		{minio.ErrorResponse{Code: "PermanentRedirect", StatusCode: 301, Region: "eu-west-1"}, storage.ErrRejected, true, "set s3.region to the region of the bucket, eu-west-1"},
		{minio.ErrorResponse{Code: "AuthorizationHeaderMalformed", StatusCode: 400}, storage.ErrRejected, true, "set s3.region to the region of the bucket; without it AWS_REGION"},
		{minio.ErrorResponse{Code: "KMS.DisabledException", Message: "key is disabled", StatusCode: 400}, storage.ErrRejected, true, "look at the key of s3.sse.kms.key-id or of the bucket"},
		{minio.ErrorResponse{Code: "RequestTimeTooSkewed", StatusCode: 403}, storage.ErrAccessDenied, true, "set the clock of this node"},
		{minio.ErrorResponse{Code: "ExpiredToken", StatusCode: 400}, storage.ErrAccessDenied, true, "those of s3.access-key have expired"},
		{minio.ErrorResponse{Code: "MethodNotAllowed", StatusCode: 405}, storage.ErrRejected, true, ""},
		{minio.ErrorResponse{Code: "NotImplemented", StatusCode: 501}, storage.ErrRejected, true, ""},
		{minio.ErrorResponse{Code: "RequestTimeout", StatusCode: 400}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "NoSuchUpload", StatusCode: 404}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "Odd", StatusCode: 409}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "Odd", StatusCode: 429}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "TemporaryRedirect", StatusCode: 307}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "InvalidRequest", Message: "Content-MD5 OR x-amz-checksum- HTTP header is required", StatusCode: 400}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "SlowDown", StatusCode: 503}, storage.ErrUnavailable, false, ""},
		{minio.ErrorResponse{Code: "InternalError", StatusCode: 500}, storage.ErrUnavailable, false, ""},
		{fmt.Errorf("dial: %w", &net.OpError{Op: "dial", Err: errors.New("connection refused")}), nil, false, "connection refused"},
		{&net.DNSError{Name: "b.minio", Err: "no such host", IsNotFound: true}, nil, false, "no such host; delete s3.path.style.access: false"},
		{context.Canceled, context.Canceled, true, ""},
	} {
		err := b.wrap("read", "f", c.err)
		if c.kind != nil && !errors.Is(err, c.kind) || storage.Permanent(err) != c.permanent || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%v became %v, permanent %v", c.err, err, storage.Permanent(err))
		}
	}
}
