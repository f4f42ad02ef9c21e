package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// stepError describes a failed request, with its sink id and topic.
type stepError struct {
	step, id, topic string
	detail          string // further details from the broker
	err             error
}

func (e *stepError) Error() string {
	text := e.step
	if e.topic != "" {
		text += " (topic " + e.topic + ")"
	}
	text += ": " + e.err.Error()
	if e.detail != "" {
		text += ": " + e.detail
	}
	return text
}

func (e *stepError) Unwrap() error { return e.err }

// inTopic adds the topic's name to the error of a failed step.
func inTopic(err error, topic string) error {
	var step *stepError
	if errors.As(err, &step) && step.topic == "" {
		step.topic = topic
	}
	return err
}

// `explain` converts the error of a publishing round into a problem that users can read.
func (c *Client) explain(id string, err error) *publish.Problem {
	e := &publish.Problem{Metadata: map[string]string{}, Err: err}
	if kafkaconf.RefusedLogin(err) || isCertificate(err) || errors.Is(err, io.EOF) || errors.As(err, new(*net.OpError)) {
		e.Metadata[traits.ConnectionFailed] = "true"
	}
	e.Message = forbidden(id, err)
	if e.Message != "" {
		return e
	}
	var refused *refusedError
	if errors.As(err, &refused) && len(refused.records) > 0 {
		e.Message = refused.message()
		refused.metadata(e.Metadata)
		return e
	}
	e.Message = unusable(err)
	if e.Message != "" {
		if topic := missingTopic(err); topic != "" {
			e.Metadata["missing_topic"] = topic // lets a new version of the program correct the topic
		}
		e.Transient = young(err)
		return e
	}
	if strings.Contains(err.Error(), olderThanNeeded) {
		e.Message = fmt.Sprintf("the brokers %s are older than Kafka 2.5, which exactly-once output needs; upgrade them, or use the guarantee at-least-once", c.settings.Servers())
		return e
	}
	e.Message = fmt.Sprintf("%s cannot publish to %s: %s", c.node, c.settings.Servers(), err)
	if errors.Is(err, io.EOF) {
		e.Message += "; brokers that close connections at once expect another security.protocol, or refuse the credentials"
	}
	e.Transient = true
	return e
}

// olderThanNeeded is part of kgo's error text for a broker that lacks the minimum version of a request. That error has no type.
const olderThanNeeded = "below the user defined min"

// `forbidden` returns a message that names the missing permission.
func forbidden(id string, err error) string {
	var step *stepError
	errors.As(err, &step)
	job, _, _ := strings.Cut(id, "/")
	grant := func(operations, resource, name, prefix string) string {
		return fmt.Sprintf("the principal of the sink may not %s of %s %q (%s); grant it %s, on the prefix %q to cover all sinks of the job",
			step.step, resource, name, kafkaName(err), operations, prefix)
	}
	switch {
	case step == nil:
		return ""
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return grant("Write and Describe", "TransactionalId", id, job+"/")
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return grant("Read and Describe", "Group", id, job+"/")
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Sprintf("the principal of the sink may not %s of the topic %q (%s); grant it Write, Read and Describe", step.step, step.topic, kafkaName(err))
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return fmt.Sprintf("the principal of the sink may not %s of the cluster (%s)", step.step, kafkaName(err))
	}
	return ""
}

// `unusable` returns a message for any other problem that the user has to fix.
func unusable(err error) string {
	var step *stepError
	var partition *partitionError
	var slow *tooSlowError
	errors.As(err, &step)
	switch {
	case errors.As(err, &partition):
		return fmt.Sprintf("a record goes to partition %d of the topic %q, which has %d; add partitions", partition.partition, partition.topic, partition.have)
	case errors.As(err, &slow):
		return slow.Error()
	case step != nil && step.topic != "" && errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Sprintf("the topic %q does not exist; create it", step.topic)
	case step != nil && errors.Is(err, kerr.InvalidTopicException):
		return fmt.Sprintf("the topic %q has a name that Kafka does not allow", step.topic)
	case kafkaconf.RefusedLogin(err):
		return "the login is refused: " + kafkaName(err) + "; look at the sasl properties, and at the secrets that they name"
	case isCertificate(err):
		return "no TLS with the brokers: " + innermost(err).Error() + "; look at security.protocol and the ssl properties"
	}
	return ""
}

// missingTopic returns the topic that does not exist, if that is the cause of the error.
func missingTopic(err error) string {
	var step *stepError
	if young(err) && errors.As(err, &step) {
		return step.topic
	}
	return ""
}

// `young` reports whether the error could also be caused by a topic that was only just created.
func young(err error) bool {
	var partition *partitionError
	return errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.As(err, &partition)
}

func isCertificate(err error) bool {
	var verification *tls.CertificateVerificationError
	var header tls.RecordHeaderError
	var alert tls.AlertError
	return errors.As(err, &verification) || errors.As(err, &header) || errors.As(err, &alert) ||
		errors.As(err, &x509.UnknownAuthorityError{}) || errors.As(err, &x509.HostnameError{})
}

func innermost(err error) error {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return err
		}
		err = next
	}
}

// kafkaName returns the name of an error code.
func kafkaName(err error) string {
	var code *kerr.Error
	if errors.As(err, &code) {
		return code.Message
	}
	return innermost(err).Error()
}
