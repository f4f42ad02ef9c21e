package s3

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// wrap converts err to a storage error.
func (b *bucket) wrap(op, name string, err error) error {
	if err == nil {
		return nil
	}
	e := &storage.Error{Op: op, URL: storage.JoinURL(b.url, name), Err: err}
	var r minio.ErrorResponse
	var none errNoCredentials
	var unknown x509.UnknownAuthorityError
	var host *net.DNSError
	switch {
	case errors.As(err, &r):
		b.judge(e, r)
	case errors.As(err, &none):
		e.Kind = storage.ErrUnavailable
	case errors.As(err, &unknown):
		e.Kind = storage.ErrRejected
		e.Remedy = "add the CA of the server's certificate to the system's, or name its file in SSL_CERT_FILE"
	case errors.As(err, &host) && host.IsNotFound && b.s.hostStyle:
		e.Remedy = "delete s3.path.style.access: false if the server has no host name for each bucket"
	case strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		e.Kind = storage.ErrRejected
		e.Remedy = "write s3.endpoint with http://"
	}
	return e // a network or context error, which may be transient
}

// `rows` lists the error responses that cannot be classified by their HTTP status alone.
var rows = []struct {
	codes  []string
	kind   error
	remedy string // {bucket}, {url} and {region} are replaced
}{
	{codes: []string{"NoSuchKey"}, kind: storage.ErrNotFound},
	{codes: []string{"NoSuchBucket"}, kind: storage.ErrNotFound, remedy: "make the bucket {bucket}, or name another one"},
	{codes: []string{"InvalidBucketName"}, kind: storage.ErrInvalidName},
	{
		codes: []string{"AccessDenied", "AllAccessDisabled", "AccountProblem"}, kind: storage.ErrAccessDenied,
		remedy: "let the key of the nodes read, write, list and delete below {url}; where the bucket demands encryption or an ACL, set s3.sse.type or s3.acl.default",
	},
	{
		codes: []string{"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "NotSignedUp", "XAdminUserNotFound"}, // the last is versitygw's
		kind:  storage.ErrAccessDenied, remedy: badKeys,
	},
	{codes: []string{"RequestTimeTooSkewed"}, kind: storage.ErrAccessDenied, remedy: "set the clock of this node, best by NTP"},
	{
		codes: []string{"PermanentRedirect", "AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException"},
		kind:  storage.ErrRejected, remedy: "set s3.region to the region of the bucket{region}; without it AWS_REGION is used",
	},
	{codes: []string{"XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "QuotaExceeded", "InsufficientStorage"}, kind: storage.ErrNoSpace, remedy: "free space there, or name another bucket"},
	{codes: []string{"InvalidRange"}, kind: storage.ErrCorrupt},
	// Transmission errors, and concurrent changes to an upload.
	{
		codes: []string{
			"RequestTimeout", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch", "NoSuchUpload", "InvalidPart", "InvalidPartOrder",
			"TemporaryRedirect", "Throttling", "ThrottlingException", "RequestThrottled", "RequestLimitExceeded",
		}, kind: storage.ErrUnavailable,
	},
}

const badKeys = "look at AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of the nodes, or at s3.access-key and s3.secret-key"

// `judge` classifies a response, and sets the kind and remedy of the error.
func (b *bucket) judge(e *storage.Error, r minio.ErrorResponse) {
	if r.Message != "" {
		e.Err = fmt.Errorf("%s (%s)", r.Message, r.Code)
	}
	e.Kind = kindOfStatus(r.StatusCode)
	switch {
	case wantsMD5(r):
		// The next try sends the MD5 hash.
		b.s.md5.Store(true)
		e.Kind = storage.ErrUnavailable
		return
	case r.Code == "ExpiredToken" || r.Code == "ExpiredTokenException" || r.Code == "TokenRefreshRequired":
		e.Kind, e.Remedy = storage.ErrAccessDenied, "give the nodes new credentials: those of "+b.s.keys.where()+" have expired"
		if b.s.keys.refuse() {
			e.Kind = storage.ErrUnavailable // the next try fetches new credentials
		}
		return
	case r.Code == "AccessDenied" && b.s.keys.anonymous():
		e.Remedy = "give the nodes credentials: there are none in " + b.s.keys.where()
		return
	case strings.HasPrefix(r.Code, "KMS."):
		e.Remedy = "look at the key of s3.sse.kms.key-id or of the bucket"
	}
	for _, row := range rows {
		for _, code := range row.codes {
			if code == r.Code {
				e.Kind, e.Remedy = row.kind, b.fill(row.remedy, r)
			}
		}
	}
}

func (b *bucket) fill(remedy string, r minio.ErrorResponse) string {
	region := ""
	if r.Region != "" {
		region = ", " + r.Region
	}
	return strings.NewReplacer("{bucket}", b.name, "{url}", b.url, "{region}", region).Replace(remedy)
}

// kindOfStatus classifies an error from a non-Amazon server by the error's HTTP status. Only some refusals are transient.
func kindOfStatus(status int) error {
	switch status {
	case http.StatusForbidden, http.StatusUnauthorized:
		return storage.ErrAccessDenied
	case http.StatusNotFound:
		return storage.ErrNotFound
	case http.StatusInsufficientStorage:
		return storage.ErrNoSpace
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests, statusClientClosed, http.StatusTemporaryRedirect:
		return storage.ErrUnavailable
	case http.StatusNotImplemented:
		return storage.ErrRejected
	}
	if status >= 300 && status < 500 {
		return storage.ErrRejected
	}
	return storage.ErrUnavailable
}

// statusClientClosed is nginx's status for a broken connection.
const statusClientClosed = 499

// wantsMD5 reports whether a bucket accepts only requests that carry a hash of the request body.
func wantsMD5(err error) bool {
	var r minio.ErrorResponse
	return errors.As(err, &r) && (r.Code == "MissingContentMD5" || r.Code == "InvalidRequest" && strings.Contains(r.Message, "Content-MD5"))
}

// isCode reports whether err is a response with the given error code.
func isCode(err error, code string) bool {
	var r minio.ErrorResponse
	return errors.As(err, &r) && r.Code == code
}
