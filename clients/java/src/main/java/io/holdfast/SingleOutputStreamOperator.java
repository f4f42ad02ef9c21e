package io.holdfast;

import io.holdfast.functions.OutputTag;
import io.holdfast.runtime.Node;
import io.holdfast.time.SerializableTimestampAssigner;
import io.holdfast.time.WatermarkStrategy;
import io.holdfast.types.TypeHint;
import io.holdfast.types.TypeInformation;
import java.util.*;
import java.util.function.Supplier;

/** The output of an operator, and the operator's settings. Change the settings before the stream is used. */
public final class SingleOutputStreamOperator<T> extends DataStream<T> {
    final Node node;
    /**
     * The node that carries the operator's uid. That is the function's own node, or the node-side step whose output the function
     * receives.
     */
    private final Node named;
    /** For a window, maps the id of a tag to the stream of late records. */
    Map<String, Supplier<DataStream<?>>> late = Map.of();

    SingleOutputStreamOperator(StreamExecutionEnvironment env, Node node, Node named) {
        super(env, List.of(new Node.Edge(node, null, Node.Routing.FORWARD)), TypeInformation.ofType(Object.class));
        this.node = node;
        this.named = named;
        node.partOf(named, !node.step.getFunction().getAssignsTimestamps());
    }

    /**
     * Sets the uid under which state and positions are stored. Without a uid, state and positions are lost when the job's steps
     * change.
     */
    public SingleOutputStreamOperator<T> uid(String uid) {
        named.step.setUid(uid);
        return this;
    }

    /** Sets the name that the console and the command line show. */
    public SingleOutputStreamOperator<T> name(String name) {
        named.step.setName(name);
        return this;
    }

    public SingleOutputStreamOperator<T> setParallelism(int parallelism) {
        named.step.setParallelism(StreamExecutionEnvironment.positive(parallelism));
        return this;
    }

    public SingleOutputStreamOperator<T> setMaxParallelism(int maxParallelism) {
        named.step.setMaxParallelism(StreamExecutionEnvironment.positive(maxParallelism));
        return this;
    }

    /** Starts a new chain at this operator, so that it runs separately from the operators before it. */
    public SingleOutputStreamOperator<T> startNewChain() {
        named.step.setNewChain(true);
        return this;
    }

    /**
     * Sets what happens to records on which this operator fails, overriding the job's policy. The policy also covers the key
     * selector of a {@code keyBy} directly after the operator. An operator with a policy runs in a separate step, so give
     * operators with state a uid before you add a policy.
     */
    public SingleOutputStreamOperator<T> onRecordError(RecordErrorAction action) {
        node.onError(action.policy, named);
        return this;
    }

    /** Declares the type of the values. This is required for your own generic classes and for Avro's generic records. */
    public SingleOutputStreamOperator<T> returns(TypeInformation<T> valueType) {
        type = Objects.requireNonNull(valueType, "the type is null");
        return this;
    }

    /** As {@link #returns(TypeInformation)}. */
    public SingleOutputStreamOperator<T> returns(Class<T> valueType) {
        return returns(TypeInformation.of(valueType));
    }

    /** As {@link #returns(TypeInformation)}. */
    public SingleOutputStreamOperator<T> returns(TypeHint<T> valueType) {
        return returns(TypeInformation.of(valueType));
    }

    /** Lets the function of an operator that is declared with {@code elsewhere} have timers. */
    public SingleOutputStreamOperator<T> withTimers() {
        if (!named.step.hasElsewhere()) {
            throw new IllegalStateException("withTimers applies only to an operator that runs elsewhere; a local function needs onTimer");
        }
        named.step.setElsewhere(named.step.getElsewhere().toBuilder().setTimers(true));
        return this;
    }

    /** Returns the values that the function emits under the tag, or the values that came too late for the window. */
    @SuppressWarnings("unchecked")
    public <X> DataStream<X> getSideOutput(OutputTag<X> tag) {
        return late.containsKey(tag.getId()) ? (DataStream<X>) late.get(tag.getId()).get()
                : new DataStream<>(env, List.of(new Node.Edge(node, tag.getId(), Node.Routing.FORWARD)), tag.getTypeInfo());
    }

    /** Sets the watermark strategy on this stream's source, and returns the timestamped stream. */
    SingleOutputStreamOperator<T> timed(WatermarkStrategy<T> strategy, Node owner) {
        Node last = env.graph.timing.tell(node, strategy.watermarks(), strategy.assigner() != null, env.modes());
        SingleOutputStreamOperator<T> told = last == node ? this : new SingleOutputStreamOperator<T>(env, last, last).returns(type);
        if (strategy.assigner() == null) {
            return told;
        }
        Node assigner = told.<SerializableTimestampAssigner<T>, T>transform(strategy.assigner(), (f, v, out) -> out.collect(v, f)).node;
        assigner.declare(f -> f.setAssignsTimestamps(true).setTime(true));
        assigner.follows = last;
        assigner.onlyReads = true;
        return new SingleOutputStreamOperator<T>(env, assigner, last == node ? owner : last).returns(type);
    }
}
