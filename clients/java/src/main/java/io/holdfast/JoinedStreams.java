package io.holdfast;

import io.holdfast.functions.*;
import io.holdfast.runtime.Node;
import io.holdfast.simple.v1.Join;
import io.holdfast.simple.v1.JoinKind;
import io.holdfast.time.WindowAssigner;
import java.time.Duration;
import java.util.List;

/** A join that is being described: by window, by interval, or with a table. {@code apply} or {@code process} ends it. */
public final class JoinedStreams<A, B> {
    private final Join.Builder join = Join.newBuilder();
    private DataStream<A> left;
    private DataStream<B> right;
    private MapFunction<B, B> row;

    JoinedStreams(DataStream<A> left, DataStream<B> right, JoinKind kind) {
        this.left = left;
        this.right = right;
        join.setKind(kind);
    }

    /** The key of the left stream. */
    public <K> JoinedStreams<A, B> where(KeySelector<A, K> selector) {
        left = left.keyBy(selector);
        return this;
    }

    /** The key of the right stream. */
    public <K> JoinedStreams<A, B> equalTo(KeySelector<B, K> selector) {
        right = right.keyBy(selector);
        return this;
    }

    /** The windows within which values are joined. */
    public JoinedStreams<A, B> window(WindowAssigner windows) {
        join.setAssigner(windows.toProto());
        return this;
    }

    /**
     * Sets, for an interval join, by how much the time of the right value may differ from the left one's, both bounds
     * included.
     */
    public JoinedStreams<A, B> between(Duration lower, Duration upper) {
        join.setLowerMs(lower.toMillis()).setUpperMs(upper.toMillis());
        return this;
    }

    /** Leaves out the lower bound of {@code between}. */
    public JoinedStreams<A, B> lowerBoundExclusive() {
        join.setLowerMs(join.getLowerMs() + 1);
        return this;
    }

    /** Leaves out the upper bound of {@code between}. */
    public JoinedStreams<A, B> upperBoundExclusive() {
        join.setUpperMs(join.getUpperMs() - 1);
        return this;
    }

    /** Makes this a left outer join: a left value that can no longer get a partner is joined with null. */
    public JoinedStreams<A, B> leftOuter() {
        join.setLeftOuter(true);
        return this;
    }

    /** Makes a row of the table delete its key if the function returns true for it. */
    public JoinedStreams<A, B> deleteWhere(FilterFunction<B> deletes) {
        row = value -> deletes.filter(value) ? null : value;
        return this;
    }

    /** Turns each pair into one result. */
    public <R> SingleOutputStreamOperator<R> apply(JoinFunction<A, B, R> function) {
        return pairs(function, (f, value, out) -> out.collect(f.join(value, out.batch().right(right.type))));
    }

    /** Turns each pair into any number of results. */
    public <R> SingleOutputStreamOperator<R> process(ProcessJoinFunction<A, B, R> function) {
        return pairs(function, (f, value, out) -> f.processElement(value, out.batch().right(right.type), out.context(), out));
    }

    private <F, R> SingleOutputStreamOperator<R> pairs(F function, Node.Logic<F, A, R> logic) {
        if (!(left instanceof KeyedStream<?, ?> keyed)) {
            throw new IllegalStateException("a join needs keys: call where and equalTo");
        }
        keyed.checkKeysOf(right);
        Node step = left.env.graph.add(new Node(List.of(left.argument(), new Node.Argument(right.edges, right.type, row))));
        step.step.setJoin(join.setLeftType(left.type.name()).setRightType(right.type.name()).build());
        return left.env.behind(step, left.type, function, logic);
    }
}
