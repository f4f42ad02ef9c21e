package jobspec

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/hadoop"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	defaultInlineThreshold = 20 << 10
	// maxDirectory is the maximum length of a directory URL.
	maxDirectory = 1024
)

// normalizeStorage validates a job's checkpoint storage settings and fills in the defaults.
func normalizeStorage(c *holdfastv1.CheckpointConfig) *holdfastv1.Error {
	for _, d := range []struct {
		field string
		url   *string
	}{{"checkpoint.directory", &c.Directory}, {"checkpoint.savepoint_directory", &c.SavepointDirectory}} {
		if *d.url == "" {
			continue
		}
		url, e := Directory(*d.url)
		if e != nil {
			return invalid(d.field, e.Message)
		}
		*d.url = url
	}
	if _, ok := holdfastv1.CheckpointStorage_name[int32(c.Storage)]; !ok {
		return invalid("checkpoint.storage", fmt.Sprintf("unknown checkpoint storage %d; known are JOBMANAGER and FILESYSTEM", c.Storage))
	}
	if _, ok := holdfastv1.CheckpointRetention_name[int32(c.Retention)]; !ok {
		return invalid("checkpoint.retention", fmt.Sprintf("unknown retention %d; known are NO_EXTERNALIZED_CHECKPOINTS, DELETE_ON_CANCELLATION and RETAIN_ON_CANCELLATION", c.Retention))
	}
	storage := holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER
	if c.Directory != "" {
		storage = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
	}
	setDefault(&c.Storage, storage)
	setDefault(&c.Retention, holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS)
	setDefault(&c.InlineThreshold, defaultInlineThreshold)
	switch {
	case c.Directory == "" && c.Storage == holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM:
		return invalid("checkpoint.storage", "the checkpoint storage FILESYSTEM needs a directory; set execution.checkpointing.dir")
	case c.Directory == "" && c.Retention != holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS:
		return invalid("checkpoint.retention", fmt.Sprintf("%s needs a directory in which the checkpoints stay; set execution.checkpointing.dir",
			strings.TrimPrefix(c.Retention.String(), "CHECKPOINT_RETENTION_")))
	case c.InlineThreshold > coordinator.MaxInlineBytes:
		return invalid("checkpoint.inline_threshold", fmt.Sprintf("an inline threshold of %d bytes is above the limit of %d", c.InlineThreshold, coordinator.MaxInlineBytes))
	}
	return nil
}

// Directory normalizes the URL of a directory to scheme://authority/path without a trailing slash. s3a and s3p mean s3, and hdfs:///path uses
// the default name node of Hadoop's configuration. An ambiguous URL is refused, not repaired. Each node checks separately whether it may use
// the directory.
func Directory(raw string) (string, *holdfastv1.Error) {
	bad := func(why string) (string, *holdfastv1.Error) {
		return "", coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the directory "+coordinator.Quote(raw)+" "+why, "field", "directory")
	}
	const example = "it is written like file:///path, s3://bucket/path or hdfs://host:port/path"
	scheme, rest, ok := strings.Cut(raw, ":")
	if scheme = strings.ToLower(scheme); scheme == "s3a" || scheme == "s3p" {
		scheme = "s3" // the names that Flink's plugins use for S3
	}
	switch {
	case len(raw) > maxDirectory:
		return bad(fmt.Sprintf("has %d bytes, at most %d are allowed", len(raw), maxDirectory))
	case strings.HasPrefix(raw, "/"):
		return bad("has no scheme; a mount that every node has at the same path is written file://" + cutValue(raw))
	case !ok || scheme != "file" && scheme != "s3" && scheme != "hdfs":
		return bad("has no known scheme; " + example)
	case !strings.HasPrefix(rest, "/"):
		return bad("has no slash after the scheme; " + example)
	}
	for _, c := range []byte(rest) {
		if c < ' ' || c == 0x7f || strings.IndexByte(`%?#\`, c) >= 0 {
			return bad(fmt.Sprintf("has the character %q, which a directory may not have", c))
		}
	}
	authority, path := "", rest // file:/path, as Hadoop prints it
	if after, two := strings.CutPrefix(rest, "//"); two {
		authority, path, _ = strings.Cut(after, "/")
		path = "/" + path
	}
	path = strings.TrimSuffix(path, "/")
	if scheme == "hdfs" && authority == "" {
		if authority = hadoop.DefaultNameNode(); authority == "" {
			return bad("names no name node, and core-site.xml of HADOOP_CONF_DIR has none in fs.defaultFS; write hdfs://host:port/path")
		}
	}
	switch {
	case strings.Contains(authority, "@"):
		return bad("has a user in it; put credentials in the configuration or the environment of the nodes")
	case scheme == "file" && authority != "":
		return bad("names a host; " + example)
	case scheme != "file" && authority == "":
		return bad("names no bucket or host; " + example)
	case scheme == "file" && path == "":
		return bad("is the root of the file system; name a directory")
	}
	for i, element := range strings.Split(path, "/") {
		if i > 0 && (element == "" || element == "." || element == "..") {
			return bad(fmt.Sprintf("has the element %q; write the full path without it", element))
		}
	}
	return scheme + "://" + authority + path, nil
}
