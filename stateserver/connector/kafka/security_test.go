package kafka_test

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// secured is a Kafka with TLS in which "sink" has no rights yet.
type secured struct {
	t         *testing.T
	c         *kfake.Cluster
	servers   string
	ca, other *tlstest.CA
	admin     *kgo.Client
}

func newSecured(t *testing.T) *secured {
	ca := tlstest.NewCA(t, "brokers")
	cert, key := ca.Issue(tlstest.Leaf{Name: "broker", Hosts: []string{"127.0.0.1"}})
	pair, err := tls.X509KeyPair(cert, key)
	require.NoError(t, err)
	_, c := fake(t, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{pair}}), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "admin", "admin"), kfake.User("PLAIN", "sink", "hunter2"), kfake.User("SCRAM-SHA-256", "sink", "hunter2"),
		kfake.User("SCRAM-SHA-512", "sink", "hunter2"), kfake.SeedTopics(2, "out"))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM)
	admin, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
		kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))
	require.NoError(t, err)
	t.Cleanup(admin.Close)
	return &secured{t, c, strings.Join(c.ListenAddrs(), ","), ca, tlstest.NewCA(t, "others"), admin}
}

// properties are those of a sink, with some changed.
func (s *secured) properties(change ...string) []string {
	all := map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "sink", "sasl.password": "hunter2",
		"ssl.truststore.certificates": string(s.ca.PEM),
	}
	for i := 0; i < len(change); i += 2 {
		all[change[i]] = change[i+1]
	}
	var out []string
	for name, value := range all {
		out = append(out, name, value)
	}
	return out
}

// grant gives rights to sink.
func (s *secured) grant(resource kmsg.ACLResourceType, name string, operations ...kmsg.ACLOperation) {
	s.t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	for _, op := range operations {
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType, c.ResourceName, c.ResourcePatternType = resource, name, kmsg.ACLResourcePatternTypePrefixed
		c.Principal, c.Host, c.Operation, c.PermissionType = "User:sink", "*", op, kmsg.ACLPermissionTypeAllow
		req.Creations = append(req.Creations, c)
	}
	if resp, err := req.RequestWith(s.t.Context(), s.admin); err != nil || resp.Results[0].ErrorCode != 0 {
		s.t.Fatalf("grant: %v %+v", err, resp)
	}
}

// Each right that is missing is told by its name, one after the other, before there is any
// output; then the sink opens.
func TestSecurity_RightsAreToldByName(t *testing.T) {
	s := newSecured(t)
	l := publishtest.NewLog("job-1/op/0", "out")
	publishtest.Start(t, s.servers, l, l.Assign(), publishtest.Order{}, s.properties()...)
	l.AwaitProblem(t, `TransactionalId "job-1/op/0"`)
	l.AwaitProblem(t, `grant it Write and Describe, on the prefix "job-1/"`)
	s.grant(kmsg.ACLResourceTypeTransactionalId, "job-1/", kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	l.AwaitProblem(t, `Group "job-1/op/0"`)
	s.grant(kmsg.ACLResourceTypeGroup, "job-1/", kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
	l.AwaitProblem(t, `the topic "out"`)
	s.grant(kmsg.ACLResourceTypeTopic, "out", kmsg.ACLOperationDescribe)
	l.AwaitProblem(t, `may not Produce of the topic "out"`)
	s.grant(kmsg.ACLResourceTypeTopic, "out", kmsg.ACLOperationWrite)
	l.AwaitProblem(t, `may not TxnOffsetCommit of the topic "out"`)
	s.grant(kmsg.ACLResourceTypeTopic, "out", kmsg.ACLOperationRead)
	await.Until(t, publishtest.Patience, "OPENED without a problem", func() bool { x := l.State(); return x.Opened && x.Problem == nil })
	for i, p := range l.Problems() {
		if i > 0 && p.GetMessage() == l.Problems()[i-1].GetMessage() {
			t.Errorf("a problem was recorded twice: %v", p)
		}
	}
	l.Complete(t, publishtest.Batch("a", 10, 10))
	l.AwaitPublished(t, 1)
}

// How to get in, and what is said to who does not.
func TestSecurity_WhoAsks(t *testing.T) {
	s := newSecured(t)
	s.grant(kmsg.ACLResourceTypeTransactionalId, "job", kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	s.grant(kmsg.ACLResourceTypeGroup, "job", kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
	s.grant(kmsg.ACLResourceTypeTopic, "out", kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	for name, c := range map[string]struct {
		change []string
		want   string // a problem; "": it opens
	}{
		"Plain":      {nil, ""},
		"Scram256":   {[]string{"sasl.mechanism", "SCRAM-SHA-256"}, ""},
		"Scram512":   {[]string{"sasl.mechanism", "SCRAM-SHA-512"}, ""},
		"AnyName":    {[]string{"ssl.endpoint.identification.algorithm", "none"}, ""},
		"Password":   {[]string{"sasl.password", "wrong"}, "or refuse the credentials"},
		"Authority":  {[]string{"ssl.truststore.certificates", string(s.other.PEM)}, "no TLS with the brokers: x509: certificate signed by unknown authority"},
		"OtherChain": {[]string{"ssl.truststore.certificates", string(s.other.PEM), "ssl.endpoint.identification.algorithm", "none"}, "no TLS with the brokers: x509"},
		"NoTLS":      {[]string{"security.protocol", "SASL_PLAINTEXT", "ssl.truststore.certificates", ""}, "cannot publish to "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := publishtest.NewLog("job-"+name+"/op/0", "out")
			publishtest.Start(t, s.servers, l, l.Assign(), publishtest.Order{}, s.properties(c.change...)...)
			if c.want == "" {
				await.Until(t, publishtest.Patience, "OPENED", func() bool { return l.State().Opened }, func() string { return l.State().Problem.GetMessage() })
				return
			}
			l.AwaitProblem(t, c.want)
			if text := l.State().Problem.GetMessage(); strings.Contains(text, "hunter2") || strings.Contains(text, "wrong") {
				t.Errorf("the password is in %q", text)
			}
		})
	}
}

// A topic that is missing is told, and awaited.
func TestSecurity_MissingTopic(t *testing.T) {
	r, _ := fake(t)
	l := publishtest.NewLog("job/op/0", "later")
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, `the topic "later" does not exist; create it`)
}

// Nobody answers.
func TestSecurity_NoBroker(t *testing.T) {
	l := publishtest.NewLog("job/op/0", "out")
	publishtest.Start(t, "127.0.0.1:1", l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, "cannot publish to ")
	t.Log(l.State().Problem.GetMessage())
}

// The brokers are too old for transactions with stable offsets: that is told with the version that is needed.
func TestSecurity_OldBroker(t *testing.T) {
	old := kversion.V2_4_0()
	r, _ := fake(t, kfake.MaxVersions(old))
	l := r.Log(t, 1)
	publishtest.Start(t, r.Servers, l, l.Assign(), publishtest.Order{})
	l.AwaitProblem(t, "the brokers "+r.Servers+" are older than Kafka 2.5, which exactly-once output needs")
}
