package io.holdfast;

import io.holdfast.runtime.Modes;
import io.holdfast.runtime.QueryNodes;
import io.holdfast.simple.v1.QueryRequest;
import io.holdfast.state.*;
import io.holdfast.types.TypeInformation;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Lets an application read the keyed state of jobs. It finds the nodes and the credentials as a program does, and is thread-safe. */
public final class QueryClient implements AutoCloseable {
    private final QueryNodes nodes;
    /** Set if the jobs use Flink's semantics, which change how some keys are encoded. */
    private final boolean flink;

    /** Uses the process's environment variables, and retries a query for 30 seconds while nodes fail. */
    public QueryClient() {
        this(System.getenv(), Duration.ofSeconds(30));
    }

    /** Uses the given variables, such as HOLDFAST_ADDRESS. HOLDFAST_PIPELINE_FLINK_SEMANTICS must match the setting of the jobs. */
    public QueryClient(Map<String, String> variables, Duration timeout) {
        nodes = new QueryNodes(variables, timeout);
        flink = Modes.of(Map.of(), variables).flink();
    }

    /** Returns a query for a value, a reducing state, or the accumulators of an aggregating state. {@code operator} is a uid. */
    public <K, V> StateQuery<K, V> state(String job, String operator, StateDescriptor<V> state, TypeInformation<K> keys) {
        if (state instanceof ListStateDescriptor<?> || state instanceof MapStateDescriptor<?, ?>) {
            throw new IllegalArgumentException(
                    "the state " + state.toProto().getName() + " is a list or map: pass a ListStateDescriptor or a MapStateDescriptor");
        }
        return new StateQuery<>(nodes, request(job, operator, state), asKey(keys), state.getType().asExact()::decode);
    }

    /** Returns a query for a list state. */
    public <K, V> StateQuery<K, List<V>> state(String job, String operator, ListStateDescriptor<V> state, TypeInformation<K> keys) {
        return new StateQuery<>(nodes, request(job, operator, state), asKey(keys), state.getType().asExact().asList()::decode);
    }

    /** Returns a query for a map state. */
    public <K, M, V> MapQuery<K, M, V> state(String job, String operator, MapStateDescriptor<M, V> state, TypeInformation<K> keys) {
        TypeInformation<M> mapKeys = flink ? state.getKeyType().asExact() : state.getKeyType().asPlain();
        return new MapQuery<>(nodes, request(job, operator, state), asKey(keys), mapKeys, state.getType().asExact());
    }

    @Override
    public void close() {
        nodes.close();
    }

    private <K> TypeInformation<K> asKey(TypeInformation<K> type) {
        return flink ? type.asExactKey() : type.asKey();
    }

    private static QueryRequest request(String job, String operator, StateDescriptor<?> state) {
        return QueryRequest.newBuilder().setJob(job).setOperatorUid(operator).setState(state.toProto()).build();
    }
}
