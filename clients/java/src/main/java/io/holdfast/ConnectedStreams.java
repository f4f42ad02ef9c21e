package io.holdfast;

import io.holdfast.functions.*;
import io.holdfast.runtime.Node;
import io.holdfast.simple.v1.StateKind;
import io.holdfast.state.MapStateDescriptor;
import java.util.List;

/** Two streams that one function processes. Either both are keyed or neither is, unless the second is broadcast. */
public final class ConnectedStreams<A, B> {
    private final DataStream<A> first;
    private final DataStream<B> second;

    ConnectedStreams(DataStream<A> first, DataStream<B> second) {
        this.first = first;
        this.second = second;
    }

    /** Keys both streams with the given selectors. */
    public <K> ConnectedStreams<A, B> keyBy(KeySelector<A, K> ofFirst, KeySelector<B, K> ofSecond) {
        return new ConnectedStreams<>(first.keyBy(ofFirst), second.keyBy(ofSecond));
    }

    /** Turns each value of either stream into one result. */
    public <R> SingleOutputStreamOperator<R> map(CoMapFunction<A, B, R> function) {
        return transform(function, (f, a, out) -> out.collect(f.map1(a)), (f, b, out) -> out.collect(f.map2(b)));
    }

    /** Turns each value of either stream into any number of results. */
    public <R> SingleOutputStreamOperator<R> flatMap(CoFlatMapFunction<A, B, R> function) {
        return transform(function, CoFlatMapFunction::flatMap1, CoFlatMapFunction::flatMap2);
    }

    /** Like {@code flatMap}, with a function that also has access to time. */
    public <K, R> SingleOutputStreamOperator<R> process(KeyedCoProcessFunction<K, A, B, R> function) {
        return transform(function, (f, a, out) -> f.processElement1(a, out.context(), out),
                (f, b, out) -> f.processElement2(b, out.context(), out));
    }

    /** Processes the first stream together with a broadcast stream. Broadcast state needs checkpoints. */
    public <K, R> SingleOutputStreamOperator<R> process(KeyedBroadcastProcessFunction<K, A, B, R> function) {
        if (!(second instanceof BroadcastStream<B> broadcast)) {
            throw new IllegalArgumentException("a broadcast function needs connect(stream.broadcast(descriptor))");
        }
        SingleOutputStreamOperator<R> results = transform(function, (f, a, out) -> f.processElement(a, out.context(), out),
                (f, b, out) -> f.processBroadcastElement(b, out.context(), out));
        for (MapStateDescriptor<?, ?> state : broadcast.states) {
            results.node.declare(f -> f.addOperatorStates(state.toProto().toBuilder().setKind(StateKind.STATE_KIND_BROADCAST)));
        }
        return results;
    }

    private <F, R> SingleOutputStreamOperator<R> transform(F function, Node.Logic<F, A, R> ofFirst, Node.Logic<F, B, R> ofSecond) {
        if (second instanceof KeyedStream<?, ?> keyed) {
            keyed.checkKeysOf(first);
        } else if (first instanceof KeyedStream<?, ?> keyed && !(second instanceof BroadcastStream<?>)) {
            keyed.checkKeysOf(second);
        }
        Node node = new Node(List.of(first.argument(), second.argument())).calls(function, List.of(ofFirst, ofSecond));
        return new SingleOutputStreamOperator<>(first.env, first.env.graph.add(node), node);
    }
}
