package io.holdfast;

import io.holdfast.runtime.Node;

/** The settings of a sink. */
public final class DataStreamSink<T> {
    private final Node step;
    private final Node first;

    /**
     * Creates the settings of a sink. {@code step} is the sink itself. {@code first} is either the same node, or the function
     * that serializes the values for the sink.
     */
    DataStreamSink(Node step, Node first) {
        this.step = step;
        this.first = first;
        first.partOf(step, false);
    }

    /** Sets the uid under which a new version of the job finds the sink's unpublished output. */
    public DataStreamSink<T> uid(String uid) {
        step.step.setUid(uid);
        return this;
    }

    /** Sets the name that the console and the command line show. */
    public DataStreamSink<T> name(String name) {
        step.step.setName(name);
        return this;
    }

    /** Sets the number of subtasks. By default a sink has the parallelism of its input. */
    public DataStreamSink<T> setParallelism(int parallelism) {
        first.step.setParallelism(StreamExecutionEnvironment.positive(parallelism));
        return this;
    }

    /** Sets what happens to values on which the sink or its serializer fails, overriding the job's policy. */
    public DataStreamSink<T> onRecordError(RecordErrorAction action) {
        step.onError(action.policy, first);
        return this;
    }

    Node step() {
        return step;
    }
}
