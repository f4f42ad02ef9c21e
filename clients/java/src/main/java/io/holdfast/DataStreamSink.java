package io.holdfast;

import io.holdfast.runtime.Node;

/** The settings of a sink. */
public final class DataStreamSink<T> {
    private final Node step;
    private final Node first;

    /** The step of a sink may follow a function that makes bytes of the values. */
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

    /** By default a sink has the parallelism of its input. */
    public DataStreamSink<T> setParallelism(int parallelism) {
        first.step.setParallelism(StreamExecutionEnvironment.positive(parallelism));
        return this;
    }

    /** Says what becomes of values that the sink or its serializer fails on, in place of the job's policy. */
    public DataStreamSink<T> onRecordError(RecordErrorAction action) {
        step.onError(action.policy, first);
        return this;
    }

    Node step() {
        return step;
    }
}
