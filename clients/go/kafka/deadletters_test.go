package kafka

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/sink"
)

func TestDeadLetterSink_LeavesSecretsToTheNodes(t *testing.T) {
	for password, want := range map[string]sink.DeliveryGuarantee{
		"plain":                              sink.AtLeastOnce,
		"${env:HOLDFAST_SECRET_KAFKA}":       sink.ExactlyOnce,
		"token:${env:HOLDFAST_SECRET_KAFKA}": sink.ExactlyOnce,
	} {
		from := NewSource(testTopic, Properties{"sasl.password": password}).OnNodes()
		to, ok := from.DeadLetterSink("letters", sink.AtLeastOnce).(*Sink)
		if !ok || to.guarantee != want {
			t.Errorf("with the password %q the sink is %+v, want the guarantee %v", password, to, want)
		}
	}
}
