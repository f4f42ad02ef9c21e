package kafkaconf

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrNotUnderstood means that this package does not understand a property, although librdkafka may.
var ErrNotUnderstood = errors.New("the properties are not understood")

// notUnderstood marks an error as ErrNotUnderstood, unless librdkafka would fail too, as with a missing file.
func notUnderstood(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNotUnderstood, err)
}

// Confined is a property that marks the clients that a node creates for a program. Such clients read no files, and do not use the
// machine's tickets or roles.
const Confined = "security.confined"

// likeLibrdkafka converts the properties of a librdkafka client into options. It ignores the properties listed in `without`. Files
// are read by this process, unless the properties include [Confined].
func (c *Connection) likeLibrdkafka(t Table, properties map[string]string, without []string) ([]kgo.Opt, error) {
	c.port = "9092"
	_, confined := properties[Confined]
	if !confined {
		c.ReadFile = ReadFiles
	}
	c.addCommonSetters(t)
	t.Surroundings = Surroundings{Tokens: c.Token != nil, Machine: !confined}
	given := withEffect(t, properties, without)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if confined && strings.HasSuffix(name, ".location") {
			return nil, errors.New(NamesFile(name))
		}
	}
	if err := t.Parse(given); err != nil {
		return nil, err
	}
	return c.Options()
}

// addCommonSetters adds the properties that librdkafka's consumers and producers share.
func (c *Connection) addCommonSetters(t Table) {
	maps.Copy(t.Setters, c.always())
	maps.Copy(t.Setters, c.keySetters())
}

// withEffect drops the properties that have no effect: the properties listed in `without`, and the TLS and SASL properties that
// security.protocol does not use. librdkafka ignores the same properties.
func withEffect(t Table, properties map[string]string, without []string) map[string]string {
	protocol := strings.ToUpper(properties["security.protocol"])
	given := maps.Clone(properties)
	maps.DeleteFunc(given, func(name, value string) bool {
		_, known := t.Setters[name]
		return known && needs(name, protocol) != "" || slices.Contains(without, name) || !known && ofLibrdkafka(name) ||
			strings.HasSuffix(name, ".ca.location") && value == "probe" // the system's CA certificates, which are the default
	})
	if given["sasl.mechanism"]+given["sasl.mechanisms"] == "" && given["sasl.kerberos.principal"]+given["sasl.kerberos.keytab"] != "" {
		given["sasl.mechanism"] = mechanismKerberos // the default
	}
	return given
}

// IgnoredByConsumer returns the names of the properties that [Consumer] ignores but that may have an effect in librdkafka.
func IgnoredByConsumer(properties map[string]string) []string {
	return ignored(newConsumer().table(), properties, consumerWithoutEffect)
}

// IgnoredByProducer is like [IgnoredByConsumer], for a producer.
func IgnoredByProducer(properties map[string]string) []string {
	return ignored(newProducer().table(), properties, producerWithoutEffect)
}

func ignored(t Table, properties map[string]string, without []string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if _, known := t.Setters[name]; !known && !slices.Contains(without, name) && ofLibrdkafka(name) {
			names = append(names, name)
		}
	}
	return names
}

// ofLibrdkafka reports whether any kind of librdkafka client has the named property. librdkafka's consumers and producers ignore
// each other's properties.
func ofLibrdkafka(name string) bool {
	_, consumers := newConsumer().table().Setters[name]
	_, producers := newProducer().table().Setters[name]
	return consumers || producers || slices.Contains(onlyLibrdkafka, name) ||
		slices.Contains(consumerWithoutEffect, name) || slices.Contains(producerWithoutEffect, name)
}

// onlyLibrdkafka lists the librdkafka properties that have no equivalent here.
var onlyLibrdkafka = []string{
	"builtin.features", "plugin.library.paths", "interceptors", "enabled_events", "log.queue", "enable.random.seed", "internal.termination.signal",
	"topic.blacklist",
	"ssl.cipher.suites", "ssl.curves.list", "ssl.sigalgs.list", "ssl.ca.certificate.stores", "ssl.providers", "ssl.engine.location", "ssl.engine.id",
	"sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin",
	"sasl.oauthbearer.config", "enable.sasl.oauthbearer.unsecure.jwt", "sasl.oauthbearer.sub.claim.name",
	"group.protocol.type", "offset.store.method", "offset.store.path", "offset.store.sync.interval.ms", "max.poll.records", "share.acknowledgement.mode",
	"enable.gapless.guarantee", "queuing.strategy", "produce.offset.report",
}

// withoutEffect lists the properties that every client accepts and ignores, whatever their values.
var withoutEffect = []string{
	Confined,
	// librdkafka's connections and metadata cache.
	"message.copy.max.bytes",
	"socket.blocking.max.ms", "socket.send.buffer.bytes", "socket.receive.buffer.bytes", "socket.keepalive.enable", "socket.nagle.disable",
	"socket.max.fails", "socket.connection.setup.timeout.ms", "connections.max.idle.ms", "broker.address.ttl", "api.version.request.timeout.ms",
	"reconnect.backoff.ms", "reconnect.backoff.max.ms", "reconnect.backoff.jitter.ms", "retry.backoff.ms", "retry.backoff.max.ms",
	"metadata.max.age.ms", "metadata.recovery.strategy", "metadata.recovery.rebootstrap.trigger.ms",
	"topic.metadata.refresh.interval.ms", "topic.metadata.refresh.fast.interval.ms", "topic.metadata.refresh.fast.cnt",
	"topic.metadata.refresh.sparse", "topic.metadata.propagation.max.ms",
	"client.dns.lookup", "api.version.request", "api.version.fallback.ms", "broker.version.fallback", "enable.metrics.push",
	// librdkafka's own logging.
	"debug", "log_level", "log.thread.name", "log.connection.close", "statistics.interval.ms",
}

// `always` returns setters for the librdkafka properties that are common to all clients and allow only one value here.
func (c *Connection) always() map[string]Setter {
	return map[string]Setter{
		// In librdkafka, this limits how long a broker may take to answer.
		"socket.timeout.ms": Milliseconds(&c.RequestTimeout),

		"broker.address.family":               OneOf(&c.family, "any", "v4", "v6"),
		"enable.ssl.certificate.verification": c.VerificationSetter(),
		"ssl.crl.location":                    Text(&c.revoked),
	}
}
