package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/internal/hadoop"
)

// Location is a parsed URL of a directory.
type Location struct {
	Scheme    string // lower case
	Authority string // host:port, a bucket, or "" for file
	Path      string // "" or beginning with a slash, never ending with one
}

// ParseLocation parses scheme://authority/path. As in Flink's plugins, s3a and s3p mean s3, and hdfs:///path uses the default name node of
// Hadoop's configuration. An ambiguous URL is not repaired, but refused with ErrInvalidName.
func ParseLocation(raw string) (Location, error) { return parseLocation(raw, `%?#\`) }

// ParseDataLocation is like ParseLocation, but for users' files, whose directory names may contain % and #. Nothing is unescaped.
func ParseDataLocation(raw string) (Location, error) { return parseLocation(raw, `?\`) }

// `credentials` matches the start of a URL that contains a user name, or an access key whose secret contains a slash.
var credentials = regexp.MustCompile(`(?s)^(?:((?i:s3[ap]?)://)[^/]*:.*|([^/]+:/{2})[^/]*)@`)

// WithoutCredentials returns the URL with asterisks in place of any user name and secret, for use in messages.
func WithoutCredentials(url string) string { return credentials.ReplaceAllString(url, "$1$2***@") }

func parseLocation(raw, forbidden string) (Location, error) {
	invalid := func(format string, args ...any) (Location, error) {
		return Location{}, fmt.Errorf("%w: directory %q %s", ErrInvalidName, WithoutCredentials(raw), fmt.Sprintf(format, args...))
	}
	if credentials.MatchString(raw) {
		return invalid("has a user in it; put credentials in the configuration or the environment of the nodes")
	}
	scheme, rest, ok := strings.Cut(raw, ":")
	switch {
	case strings.HasPrefix(raw, "/"):
		return invalid("has no scheme; a shared mount is written file://%s", raw)
	case !ok || !isScheme(scheme):
		return invalid("has no scheme; it is written like file:///path, s3://bucket/path or hdfs://host:port/path")
	}
	for _, c := range []byte(rest) {
		if c < ' ' || c == 0x7f || strings.IndexByte(forbidden, c) >= 0 {
			return invalid("has the character %q, which a directory may not have", c)
		}
	}
	l := Location{Scheme: strings.ToLower(scheme)}
	if l.Scheme == "s3a" || l.Scheme == "s3p" {
		l.Scheme = "s3"
	}
	switch after, two := strings.CutPrefix(rest, "//"); {
	case two:
		l.Authority, l.Path = after, ""
		if i := strings.IndexByte(after, '/'); i >= 0 {
			l.Authority, l.Path = after[:i], after[i:]
		}
	case strings.HasPrefix(rest, "/"): // file:/path, as Hadoop prints it
		l.Path = rest
	default:
		return invalid("has no slash after the scheme; it is written like %s://...", l.Scheme)
	}
	if l.Scheme == "hdfs" && l.Authority == "" {
		l.Authority = hadoop.DefaultNameNode()
		if l.Authority == "" {
			return invalid("names no name node, and core-site.xml of HADOOP_CONF_DIR has none in fs.defaultFS; write hdfs://host:port/path")
		}
	}
	l.Path = strings.TrimSuffix(l.Path, "/")
	for i, element := range strings.Split(l.Path, "/") {
		switch {
		case i == 0:
		case element == "":
			return invalid("has an empty element")
		case element == "." || element == "..":
			return invalid("has the element %q; write the full path without it", element)
		}
	}
	return l, nil
}

// Distinct reports whether two URLs certainly name different directories. It looks through symbolic links and bind mounts, and allows
// for a name node that has several names.
func Distinct(a, b string) bool {
	x, errX := ParseLocation(a)
	y, errY := ParseLocation(b)
	switch {
	case errX != nil || errY != nil || x == y:
		return false
	case x.Scheme != y.Scheme:
		return true
	case x.Scheme == "hdfs":
		return x.Path != y.Path
	case x.Scheme != "file":
		return true
	}
	infoX, errX := os.Stat(x.Path)
	infoY, errY := os.Stat(y.Path)
	if errX != nil || errY != nil {
		return errors.Is(errX, fs.ErrNotExist) != errors.Is(errY, fs.ErrNotExist)
	}
	return !os.SameFile(infoX, infoY)
}

// isScheme checks RFC 3986's syntax: a letter, then letters, digits, +, - and dots.
func isScheme(s string) bool {
	for i, c := range []byte(strings.ToLower(s)) {
		letter := 'a' <= c && c <= 'z'
		if !letter && (i == 0 || ('0' > c || c > '9') && c != '+' && c != '-' && c != '.') {
			return false
		}
	}
	return s != ""
}

// String returns the location as a URL.
func (l Location) String() string { return l.Scheme + "://" + l.Authority + l.Path }
