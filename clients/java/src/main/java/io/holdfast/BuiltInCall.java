package io.holdfast;

import io.holdfast.functions.Function;
import io.holdfast.functions.MapFunction;
import io.holdfast.runtime.Node;
import io.holdfast.simple.v1.BuiltIn;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Calls a built-in operator, which the nodes implement and identify by name (rule S32). Each of the operator's records is a list
 * that holds a value and the fields extracted from that value.
 */
final class BuiltInCall {
    /** Builds a result from a value and the fields that the operator emitted with that value. */
    interface Result<T, R> extends Function {
        R of(T value, List<byte[]> fields);
    }

    private BuiltInCall() {}

    /**
     * Adds the operator. Each of the given functions extracts one field from a value. The fields are sent along with the value.
     */
    static <T, R> SingleOutputStreamOperator<R> add(KeyedStream<T, ?> stream, BuiltIn.Builder operator,
            List<MapFunction<T, byte[]>> fields, Result<T, R> result) {
        TypeInformation<T> values = stream.type.asExact();
        TypeInformation<List<byte[]>> lists = Types.BYTES.asList();
        String name = operator.getName();
        MapFunction<T, List<byte[]>> toRecord = value -> {
            List<byte[]> record = new ArrayList<>();
            record.add(Objects.requireNonNull(values.encode(value), () -> name + " cannot take null values: filter them out"));
            for (MapFunction<T, byte[]> field : fields) {
                record.add(field.map(value));
            }
            return record;
        };
        Node step = stream.env.graph.add(new Node(List.of(new Node.Argument(stream.edges, lists, toRecord))));
        step.step.setBuiltIn(operator.putProperties("type", values.name()));
        SingleOutputStreamOperator<R> results = stream.env.behind(step, lists, result,
                (f, record, out) -> out.collect(f.of(values.decode(record.get(0)), record.subList(1, record.size()))));
        results.node.handsOver = true;
        return results;
    }
}
