package access

import (
	"context"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/access/rules"
)

// hiddenText replaces a text that may quote keys or values, for callers who may not read state.
const hiddenText = "the text is hidden because it may quote keys or values; the role read-state for this job shows it"

// `shown` returns a response without the fields that the caller may not see. It never changes the original, which other callers may
// share.
func (c *caller) shown(m method, request, response any) any {
	answer, ok := response.(proto.Message)
	if !ok || m.role != Look && m.role != Operate || !answer.ProtoReflect().IsValid() {
		return response // the other roles include read-state
	}
	switch r := answer.(type) {
	case *holdfastv1.ClusterServiceDescribeResponse: // it is about no job
		return response
	case *holdfastv1.ListResponse:
		own, list := c.grants(), &holdfastv1.ListResponse{}
		for _, j := range r.Jobs {
			if rules.Give(own, ReadState, j.Name) {
				list.Jobs = append(list.Jobs, j)
			} else if rules.Give(own, Look, j.Name) {
				list.Jobs = append(list.Jobs, redacted(j))
			}
		}
		return list
	case *holdfastv1.DescribeSnapshotResponse:
		if rules.Give(c.grants(), ReadState, r.GetSnapshot().GetJobName()) {
			return response
		}
	default:
		if job, _ := jobOf(request); c.readsState(job) {
			return response
		}
	}
	return redacted(answer)
}

// readsState reports whether the caller may read the state of the job with this id or name.
func (c *caller) readsState(job string) bool {
	name, known := c.guard.nameOf(job)
	if !known && jobID.MatchString(job) {
		name = "" // an id must not be matched as a name; the empty name matches only a grant for all jobs
	}
	return rules.Give(c.grants(), ReadState, name)
}

// AbortReason returns why a job's checkpoint was aborted, redacted as necessary for the RPC's caller. It is meant for handlers that
// quote the reason in their own errors.
func AbortReason(ctx context.Context, job string, aborted *holdfastv1.Checkpoint) *holdfastv1.Error {
	if c := callerOf(ctx); c != nil && !c.readsState(job) {
		aborted = redacted(aborted)
	}
	return aborted.GetReason()
}

// redacted returns a copy of a message without the keys and values of records or state.
func redacted[M proto.Message](m M) M {
	m = proto.CloneOf(m)
	redact(m.ProtoReflect())
	return m
}

// redact clears every string and bytes field that publicFields does not list, so a new field is hidden until it is added there.
func redact(m protoreflect.Message) {
	m.SetUnknown(nil) // a newer leader may have sent fields that this node cannot classify
	public := strings.Fields(publicFields[m.Descriptor().Name()])
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case slices.Contains(public, string(f.Name())):
		case holdsText(f):
			m.Clear(f)
		case f.Message() == nil:
		case f.Message().FullName() == errorName && !f.IsList():
			redactError(v.Message().Interface().(*holdfastv1.Error), m.Interface())
		case f.IsList():
			for i := range v.List().Len() {
				redact(v.List().Get(i).Message())
			}
		default:
			redact(v.Message())
		}
		return true
	})
	switch m := m.Interface().(type) {
	case *holdfastv1.Notice:
		m.Text = m.Kind + ": " + hiddenText
	case *holdfastv1.SinkDescription:
		if traits.OfDescribedSink(m).GetInProgram() && m.Problem != nil { // the user's function may quote a value
			redactError(m.Problem, m)
		}
	case *holdfastv1.SubtaskFlow:
		m.HotKeys = nil // without its key, a hot key's share would appear to belong to the empty key
	}
}

var errorName = (*holdfastv1.Error)(nil).ProtoReflect().Descriptor().FullName()

// holdsText reports whether a field directly holds a string or bytes. Every map counts, since its keys may be strings.
func holdsText(f protoreflect.FieldDescriptor) bool {
	return f.IsMap() || f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind
}

// redactError keeps the reason of an error, and only those parts of its message and details that cannot quote a record. `within` is
// the message that contains the error.
func redactError(e *holdfastv1.Error, within proto.Message) {
	public := slices.Contains(publicReasons, e.Reason)
	switch w := within.(type) {
	case *holdfastv1.Checkpoint, *holdfastv1.GetOperationResponse:
		// Elsewhere this reason may quote the failure of a job.
		public = public || e.Reason == holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_FAILED
	case *holdfastv1.ExceptionRecord:
		public = public && w.ExceptionClass != holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER
	}
	if _, aboutKey := e.Metadata["key"]; aboutKey || !public {
		e.Message = strings.TrimPrefix(e.Reason.String(), "ERROR_REASON_") + ": " + hiddenText
	}
	maps.DeleteFunc(e.Metadata, func(name, _ string) bool { return !slices.Contains(publicDetails, name) })
	e.ProtoReflect().SetUnknown(nil)
}
