package state

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

func TestOnlyState_OffersTheStatesThatMatch(t *testing.T) {
	state := func(uid, name string) values.Decoder {
		return values.Decoder{Operator: &holdfastv1.Operator{Uid: uid}, Value: &holdfastv1.StateDescriptor{Name: name}}
	}
	_, _, err := onlyState("the job", []values.Decoder{state("sum", "total"), state("join", "left"), state("join", "right")}, "join", "")
	if want := "choose --uid join --state left, or --uid join --state right"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
