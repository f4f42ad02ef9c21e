package kafka

import (
	"strings"
	"testing"
)

func TestProperties_Table(t *testing.T) {
	for _, c := range []struct {
		given string // name=value, with ; between
		want  string // "": no error
	}{
		{"bootstrap.servers=a:1,b:2", ""},
		{"bootstrap.servers=PLAINTEXT://a:1", ""},
		{"", "bootstrap.servers is missing"},
		{"bootstrap.servers=a:1;acks=all;enable.idempotence=true;linger.ms=0;compression.type=ZSTD;client.id=x;max.request.size=2000000", ""},
		{"bootstrap.servers=a:1;acks=1", "acks = \"1\": it can only be all"},
		{"bootstrap.servers=a:1;acks=-1", ""},
		{"bootstrap.servers=a:1;partitioner=fnv1a", ""},
		{"bootstrap.servers=a:1;partitioner=modulo", "one of consistent_random, consistent, murmur2_random"},
		{"bootstrap.servers=a:1;security.protocol=SSL;ssl.ca.location=/etc/ca.pem", "nodes do not read a program's files; write the PEM itself, or ssl.ca.pem = ${file:PATH}"},
		{"bootstrap.servers=a:1;security.protocol=SSL;ssl.keystore.location=/etc/x.pem", "ssl.keystore.certificate.chain and ssl.keystore.key = ${file:PATH}"},
		{"bootstrap.servers=a:1;acks=1;no.such=1;key.serializer=x", "acks = \"1\": it can only be all: exactly-once output needs acks=all; key.serializer cannot be set: the program serializes its records itself; leave it out; no.such is not a property of a producer that the host understands; it knows acks, "},
		{"bootstrap.server=a:1", "did you mean bootstrap.servers?"},
		{"bootstrap.servers=a:1;compresion.type=gzip", "did you mean compression.type?; it knows acks, "},
		{"bootstrap.servers=a:1;compression.type=brotli", "one of none, gzip, snappy, lz4, zstd"},
		{"bootstrap.servers=a:1;transactional.id=x", "cannot be set: the cluster sets it to the id of the sink"},
		{"bootstrap.servers=a:1;sasl.jaas.config=org.apache password=hunter2", "write sasl.mechanism, sasl.username and sasl.password"},
		{"bootstrap.servers=a:1;transaction.timeout.ms=0", "at least 1"},
		{"bootstrap.servers=a:1;max.request.size=10", "from 1024"},
		{"bootstrap.servers=a:1;security.protocol=TLS", "one of PLAINTEXT, SSL"},
		{"bootstrap.servers=a:1;sasl.username=x", "no effect while security.protocol"},
		{"bootstrap.servers=a:1;ssl.ca.pem=x", "no effect while security.protocol"},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.username=x;sasl.password=${env:HOLDFAST_SECRET_P}", "sasl.mechanism is missing"},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.mechanism=PLAIN;sasl.username=x", "sasl.password is missing"},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.mechanisms=scram-sha-512;sasl.username=x;sasl.password=${env:HOLDFAST_SECRET_P}", ""},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.mechanism=GSSAPI;sasl.kerberos.principal=x", "sasl.kerberos.keytab is missing"},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.mechanism=AWS_MSK_IAM", "sasl.aws.access.key.id is missing"},
		{"bootstrap.servers=a:1;security.protocol=sasl_ssl;sasl.mechanism=OAUTHBEARER;sasl.oauthbearer.token.endpoint.url=https://login/token;sasl.oauthbearer.client.id=x;sasl.oauthbearer.client.secret=${env:HOLDFAST_SECRET_P}", ""},
		{"bootstrap.servers=${file:/x/servers};compression.type=${env:HOLDFAST_SECRET_X}", ""},
		{"bootstrap.servers=a:1;ssl.keystore.type=JKS;security.protocol=SSL", "only PEM"},
	} {
		given := map[string]string{}
		for _, p := range strings.Split(c.given, ";") {
			if name, value, ok := strings.Cut(p, "="); ok {
				given[name] = value
			}
		}
		_, err := CheckProperties(given)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.given, err, c.want)
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: a secret is in %v", c.given, err)
		}
	}
}

// TestProperties_WhatOnlyTunes is passed over by name, as an at-least-once sink of the same program does. What an earlier
// release took stays.
func TestProperties_WhatOnlyTunes(t *testing.T) {
	given := map[string]string{
		"bootstrap.servers": "a:1", "linger.ms": "5", "retries": "3", "batch.size": "16384", "delivery.timeout.ms": "1", "max.in.flight.requests.per.connection": "5",
		"queue.buffering.max.ms": "5", "socket.keepalive.enable": "true", "metadata.max.age.ms": "1", "client.dns.lookup": "use_all_dns_ips", "buffer.memory": "1",
		"acks": "all", "request.timeout.ms": "1000", "compression.type": "zstd",
	}
	without, err := CheckProperties(given)
	const want = "batch.size buffer.memory client.dns.lookup delivery.timeout.ms linger.ms max.in.flight.requests.per.connection metadata.max.age.ms queue.buffering.max.ms retries socket.keepalive.enable"
	if got := strings.Join(without, " "); err != nil || got != want {
		t.Errorf("without effect are %s (%v), want %s", got, err, want)
	}
	client, err := NewClient(given)
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
	if without, err := CheckProperties(map[string]string{"bootstrap.servers": "a:1", "linger.ms": "0"}); len(without) > 0 || err != nil {
		t.Errorf("linger.ms=0 is without effect: %v, %v", without, err)
	}
}

// What was resolved may be a secret at any place.
func TestNewClient_TellsNoValue(t *testing.T) {
	base := func(more ...string) map[string]string {
		out := map[string]string{"bootstrap.servers": "a:1", "security.protocol": "SSL"}
		for i := 0; i < len(more); i += 2 {
			out[more[i]] = more[i+1]
		}
		return out
	}
	for _, c := range []struct {
		given map[string]string
		want  string
	}{
		{base("compression.type", "hunter2"), "compression.type: it must be one of"},
		{base("acks", "hunter2"), "acks: it can only be"},
		{base("transaction.timeout.ms", "hunter2"), "transaction.timeout.ms: it must be a number"},
		{base("ssl.ca.pem", "hunter2"), "ssl.ca.pem has no certificate"},
		{base("ssl.certificate.pem", "hunter2", "ssl.key.pem", "hunter2"), "ssl.certificate.pem and ssl.key.pem"},
		{base("ssl.key.pem", "hunter2"), "ssl.certificate.location is missing"},
		{base("ssl.ca.location", "/etc/hunter2"), "files cannot be read for this client"},
		{base("bootstrap.servers", "hunter2:x"), "bootstrap.servers: write host:port"},
	} {
		client, err := NewClient(c.given)
		if err == nil {
			client.Close()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v: %v, want %q", c.given, err, c.want)
		}
	}
}
