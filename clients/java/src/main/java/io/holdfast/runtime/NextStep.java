package io.holdfast.runtime;

import io.holdfast.simple.v1.Answer;
import io.holdfast.simple.v1.Call;
import io.holdfast.simple.v1.Failure;

/**
 * Runs the step after a timestamp assigner during one call of the assigner, which saves a round trip (rule S33). A failure of that
 * step is its own, and the assigner continues.
 */
final class NextStep {
    private final Task assigner;
    private final Task task;
    private Failure failure;

    NextStep(Task assigner, Task task) {
        this.assigner = assigner;
        this.task = task;
        Call call = assigner.batch.call;
        task.begin(Call.newBuilder().setRound(call.getRound()).build(),
                part -> assigner.answers.accept(Answer.newBuilder().setId(call.getId()).setMore(true).setNext(part).build()));
        task.probe.enter(Probe.IDLE);
    }

    /** Processes the value with the given index among those that the assigner emits. */
    void process(int index, Object value) {
        if (failure != null) {
            return;
        }
        task.batch.moveTo(index);
        task.batch.original = assigner.batch.original;
        int running = assigner.probe.running();
        assigner.probe.enter(Probe.IDLE);
        task.probe.enter(0);
        try {
            task.stages.get(0).process(0, value);
        } catch (Throwable thrown) {
            failure = task.failure(thrown);
        }
        task.probe.enter(Probe.IDLE);
        assigner.probe.enter(running);
    }

    /** Returns the last message of the step's answer. */
    Answer end() {
        return (failure != null ? Answer.newBuilder().setFailure(failure) : task.take(Answer.newBuilder())).build();
    }
}
