package jobspec

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `since` maps the full proto name of a specification field or enum value to the feature that introduced it. Everything else has
// existed since cluster version 1.
var since = map[protoreflect.FullName]feature.Feature{
	"holdfast.v1.OperatorDefinition.waits_for_table": feature.WaitingJoins,

	"holdfast.v1.OperatorInput.key_type":            feature.DeclaredKeyTypes,
	"holdfast.v1.StateDescriptor.migrates":          feature.StateMigration,
	"holdfast.v1.OperatorStateDescriptor.migrates":  feature.StateMigration,
	"holdfast.v1.JobSpec.record_error_action":       feature.FailedRecords,
	"holdfast.v1.Operator.auto_parallelism":         feature.LiveRescale,
	"holdfast.v1.PARTITIONING_REBALANCE":            feature.Exchange,
	"holdfast.v1.PARTITIONING_BROADCAST":            feature.Exchange,
	"holdfast.v1.Operator.elsewhere":                feature.SeparatePrograms,
	"holdfast.v1.Operator.new_chain":                feature.SeparatePrograms,
	"holdfast.v1.SourceSpec.traits":                 feature.ConnectorTraits,
	"holdfast.v1.SinkSpec.traits":                   feature.ConnectorTraits,
	"holdfast.v1.Operator.watermarks":               feature.EventTime,
	"holdfast.v1.WatermarkStrategy.alignment_group": feature.WatermarkLinks,
	"holdfast.v1.WatermarkStrategy.follows_sink":    feature.WatermarkLinks,
	"holdfast.v1.STATE_KIND_TIMERS":                 feature.EventTime,
	"holdfast.v1.OperatorDefinition.right_outer":    feature.FullJoins,
	"holdfast.v1.WindowDefinition.months":           feature.CalendarWindows,
	"holdfast.v1.Operator.built_in":                 feature.Withdrawals,
	"holdfast.v1.OPERATOR_KIND_BUILT_IN":            feature.Withdrawals,
	"holdfast.v1.OperatorInput.functions":           feature.FunctionKinds,
	"holdfast.v1.Operator.sql":                      feature.SQLJobs,
	"holdfast.v1.SinkSpec.sql_gate":                 feature.SQLJobs,
	"holdfast.v1.JobSpec.strict_time":               feature.DataTime,
}

// discardUnknown is the first cluster version in which the receiving node discards a submission's unknown fields. The node cannot
// validate such fields, and newer nodes would otherwise act on them.
const discardUnknown = 2

// checkSince refuses settings that need a higher cluster version, because nodes of an older build would not understand those
// settings.
func checkSince(s *holdfastv1.JobSpec, version uint32) (refused *holdfastv1.Error) {
	check := func(name protoreflect.FullName) {
		if v := since[name].Version(); v > version && refused == nil {
			what := strings.TrimPrefix(string(name), string(s.ProtoReflect().Descriptor().ParentFile().Package())+".")
			refused = invalid(what, fmt.Sprintf("%s needs cluster version %d, but the cluster is at version %d until all of its nodes are upgraded", what, v, version))
		}
	}
	walk(s.ProtoReflect(), func(m protoreflect.Message) {
		if version >= discardUnknown {
			m.SetUnknown(nil)
		}
		m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			check(f.FullName())
			if f.Enum() == nil || f.IsList() || f.IsMap() {
				return true
			}
			if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
				check(value.FullName())
			}
			return true
		})
	})
	return refused
}

// `walk` calls `visit` for a message and for the messages nested in it. It ignores maps, because no specification has a map of
// messages.
func walk(m protoreflect.Message, visit func(protoreflect.Message)) {
	visit(m)
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				walk(v.List().Get(i).Message(), visit)
			}
		default:
			walk(v.Message(), visit)
		}
		return true
	})
}
