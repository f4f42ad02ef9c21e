package state

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// selectState returns the decoder of the state that the flags name, or of the only state that matches the flags.
func (f *stateFlags) selectState(where string, states []values.Decoder) (d values.Decoder, err error) {
	uid, name := f.uid, f.state
	if uid == "" || name == "" { // if both are given, the node reports whether the state exists
		if uid, name, err = onlyState(where, states, uid, name); err != nil {
			return d, err
		}
	}
	return f.withKeyType(values.Find(states, uid, name)), nil
}

// withKeyType applies --key-type to the decoder `d`. A broadcast state keeps its declared key type.
func (f *stateFlags) withKeyType(d values.Decoder) values.Decoder {
	d.KeysAs = f.keyType
	if own := d.OperatorState.GetMapKeyType(); values.Known(own) {
		d.KeysAs = own
	}
	return d
}

// jobState finds the job state that the flags select.
func (f *stateFlags) jobState(ctx context.Context, c *connect.Cluster, job string) (*holdfastv1.StateSelector, *values.Decoder, error) {
	id, err := f.checkpointID()
	if err != nil {
		return nil, nil, err
	}
	description, err := jobs.Describe(ctx, c, job)
	if err != nil {
		return nil, nil, err
	}
	d, err := f.selectState(fmt.Sprintf("the job %q", description.GetSpec().GetName()), jobDecoders(description))
	return &holdfastv1.StateSelector{Job: job, OperatorUid: d.Operator.GetUid(), StateName: d.Value.GetName(), CheckpointId: id}, &d, err
}

func jobDecoders(d *holdfastv1.JobDescription) []values.Decoder {
	return values.Decoders(d.GetSpec().GetOperators(), d.GetKeyTypes())
}

func snapshotDecoders(s *holdfastv1.SnapshotDescription) []values.Decoder {
	var operators []*holdfastv1.Operator
	for _, o := range s.GetOperators() {
		operators = append(operators, o.GetOperator())
	}
	return values.Decoders(operators, s.GetKeyTypes())
}

// modeName returns the mode of an operator state in words, or "" for nil.
func modeName(d *holdfastv1.OperatorStateDescriptor) string {
	if d == nil {
		return ""
	}
	return strings.ToLower(strings.TrimPrefix(d.GetMode().String(), "OPERATOR_STATE_MODE_"))
}

// declarationText describes the declaration of a state.
func declarationText(d values.Decoder) string {
	if d.OperatorState == nil {
		return descriptorText(d.Value)
	}
	text := "operator " + strings.ReplaceAll(modeName(d.OperatorState), "_", "-") + " "
	if k := d.OperatorState.GetMapKeyType(); k != "" {
		text += k + " to "
	}
	text += d.OperatorState.GetType()
	if v := d.OperatorState.GetTypeVersion(); v > 0 {
		text += fmt.Sprintf(" version %d", v)
	}
	return text
}

func viewOperatorState(uid string, d *holdfastv1.OperatorStateDescriptor, entries, bytes *uint64) stateView {
	return stateView{
		UID: uid, Name: d.GetName(), Kind: "operator", Mode: modeName(d), Type: d.GetType(), MapKey: d.GetMapKeyType(),
		Entries: entries, Bytes: bytes, text: declarationText(values.Decoder{OperatorState: d}),
	}
}
