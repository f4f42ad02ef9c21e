package coordinator

import (
	"fmt"
	"slices"
	"strconv"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxOutputInline is the maximum number of output bytes that a job may keep in the log. It covers the output acked for the pending
// checkpoint, plus the units that wait to be published.
const maxOutputInline = 64 << 20

// applyAckOutput records all or part of the output that a subtask emitted before the barrier of the pending checkpoint. Only the
// first complete ack counts.
func (m *Machine) applyAckOutput(c *internalv1.AckOutput) *internalv1.CommandResult {
	ref := m.bySubtask[c.SubtaskId]
	if r := m.judgeOutput(ref, c); r != nil {
		return r
	}
	j, have := ref.Job, outputOf(ref.Job, c.SubtaskId)
	switch {
	case have.GetComplete() || c.Part < have.GetParts():
		m.metrics.countUnchanged("ack_output", reasonDuplicate)
		return m.answer(ref.Subtask, nil)
	case c.Part > have.GetParts():
		return m.answer(ref.Subtask, partsMissing(have.GetParts(), c.Part))
	}
	joined := joinOutputs(have.GetOutputs(), c.Outputs)
	e := checkOutputSize(ref, joined, outputInline(c.Outputs))
	if e == nil && c.Last {
		e = checkOutputs(ref, c.CheckpointId, joined)
	}
	if e != nil {
		return m.answer(ref.Subtask, e)
	}
	if have == nil {
		have = &internalv1.AckedOutput{SubtaskId: c.SubtaskId}
		j.AckedOutputs = append(j.AckedOutputs, have)
	}
	have.Outputs, have.Parts, have.Complete = joined, have.Parts+1, c.Last
	j.OutputInlineBytes += outputInline(c.Outputs)
	res := m.answer(ref.Subtask, nil)
	if c.Last {
		m.touch(j)
		m.completeIfDue(j, c.TimeMs)
	}
	return res
}

// judgeOutput validates the token and the checkpoint of an output ack, and returns nil if the ack may be applied. A repeated ack
// gets the same answer as the first, even after its checkpoint has completed.
func (m *Machine) judgeOutput(ref SubtaskRef, c *internalv1.AckOutput) *internalv1.CommandResult {
	switch {
	case ref.Subtask == nil:
		return refusal(jobGone())
	case !hasOutput(ref):
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, "the subtask has no sink of the guarantee EXACTLY_ONCE"))
	case !tokenIsCurrent(ref.Subtask, c.FencingToken):
		return m.answer(ref.Subtask, fenced(ref.Subtask))
	case waitsFor(ref.Job, c.CheckpointId):
		return nil
	}
	if x := remembered(ref.Job, c.CheckpointId); x.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED && ackOf(x, ref.Subtask.Id).GetFencingToken() == c.FencingToken {
		m.metrics.countUnchanged("ack_output", reasonSecondAck)
		return m.answer(ref.Subtask, nil)
	}
	return m.answer(ref.Subtask, Failure(holdfastv1.ErrorReason_ERROR_REASON_CHECKPOINT_DECIDED, fmt.Sprintf("checkpoint %d is not pending", c.CheckpointId)))
}

func outputOf(j jobState, subtask uint64) *internalv1.AckedOutput {
	for _, o := range j.AckedOutputs {
		if o.SubtaskId == subtask {
			return o
		}
	}
	return nil
}

// joinOutputs appends the outputs in `more` to the outputs in `have`, without modifying `have`. Content that was split continues in
// the first output of the next part.
func joinOutputs(have, more []*internalv1.SinkOutputHandle) []*internalv1.SinkOutputHandle {
	if len(have) == 0 || len(more) == 0 {
		return append(slices.Clip(have), more...)
	}
	last, next := have[len(have)-1], more[0]
	if last.OperatorUid != next.OperatorUid {
		return append(slices.Clip(have), more...)
	}
	content := joinHandles([]*holdfastv1.StateHandle{last.GetContent()}, []*holdfastv1.StateHandle{next.GetContent()})
	if len(content) != 1 {
		return append(slices.Clip(have), more...)
	}
	joined := &internalv1.SinkOutputHandle{OperatorUid: last.OperatorUid, Records: last.Records, WatermarkMs: last.WatermarkMs, Content: content[0]}
	return append(append(slices.Clip(have[:len(have)-1]), joined), more[1:]...)
}

func outputInline(outputs []*internalv1.SinkOutputHandle) (n uint64) {
	for _, o := range outputs {
		n += uint64(len(o.GetContent().GetInline()))
	}
	return n
}

// checkOutputSize enforces the limits on the output that a subtask and its job keep in the log.
func checkOutputSize(ref SubtaskRef, all []*internalv1.SinkOutputHandle, more uint64) *holdfastv1.Error {
	where := fmt.Sprintf("subtask %d of %q", ref.Subtask.Index, ref.Vertex.OperatorUid)
	const remedy = "set a directory (execution.checkpointing.dir), or take checkpoints more often"
	sinks := len(sinksOf(ref.Job, ref.Vertex))
	switch mine, total := outputInline(all), ref.Job.OutputInlineBytes+more; {
	case len(all) > sinks:
		return badOutput(len(all)-1, "", fmt.Sprintf("the subtask has %d sinks", sinks))
	case mine > MaxInlineBytes:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE,
			fmt.Sprintf("the output of %s has %d bytes in the log, at most %d are allowed; %s", where, mine, MaxInlineBytes, remedy),
			"bytes", fmt.Sprint(mine), "limit", fmt.Sprint(MaxInlineBytes))
	case total > maxOutputInline:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE,
			fmt.Sprintf("the output of the job that is not published has %d bytes in the log, at most %d are allowed; is the sink's target reachable? Else %s", total, maxOutputInline, remedy),
			"bytes", fmt.Sprint(total), "limit", fmt.Sprint(maxOutputInline))
	}
	return nil
}

// checkOutputs validates a subtask's complete output for a checkpoint. There must be one output for each sink, in order, either
// inline or in files of this attempt and checkpoint.
func checkOutputs(ref SubtaskRef, checkpoint uint64, all []*internalv1.SinkOutputHandle) *holdfastv1.Error {
	sinks := sinksOf(ref.Job, ref.Vertex)
	if len(all) != len(sinks) {
		return badOutput(len(all), "", fmt.Sprintf("the subtask has %d sinks", len(sinks)))
	}
	for i, o := range all {
		if why := checkOutput(ref, checkpoint, i+1, sinks[i].Uid, o); why != "" {
			return badOutput(i, o.GetContent().GetFile(), why)
		}
	}
	return nil
}

// checkOutput validates the output for the sink with the given number, and describes the problem if there is one.
func checkOutput(ref SubtaskRef, checkpoint uint64, number int, uid string, o *internalv1.SinkOutputHandle) string {
	h := o.GetContent()
	switch {
	case o.GetOperatorUid() != uid || h.GetName() != uid || h.GetFormat() != OutputFormat:
		return fmt.Sprintf("it belongs to %s, but %s was expected", Quote(o.GetOperatorUid()), Quote(uid))
	case len(h.Sha256) != hashBytes || h.Shared:
		return "output needs a SHA-256, and cannot be shared"
	case (o.Records == 0) != (h.Size == 0):
		return fmt.Sprintf("it has %d records in %d bytes", o.Records, h.Size)
	case h.File == "" && h.Size != uint64(len(h.Inline)):
		return fmt.Sprintf("%d of %d bytes are inline", len(h.Inline), h.Size)
	case h.File == "":
		return ""
	case len(h.Inline) > 0:
		return "it has a file and bytes inline"
	}
	if want := OutputFile(ref.Subtask.FencingToken, checkpoint, ref.Subtask.Id, uint32(number)); h.File != want {
		return "its file is named " + want
	}
	return ""
}

// OutputName returns the name of a checkpoint's output for a sink. `sink` is the number that identifies the sink in frames.
func OutputName(sink uint32) string { return "output-" + strconv.FormatUint(uint64(sink), 10) }

// OutputFile names the file of a unit, relative to the job's directory.
func OutputFile(token, checkpoint, subtask uint64, sink uint32) string {
	return SharedDir + FilePrefix(token, checkpoint, subtask) + OutputName(sink)
}

func badOutput(i int, file, why string) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("output %d, %s: %s", i, Quote(file), why), "field", "outputs")
}
