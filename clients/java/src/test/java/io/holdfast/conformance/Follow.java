package io.holdfast.conformance;

import io.holdfast.DataStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.Change;
import io.holdfast.connectors.PostgresSink;
import io.holdfast.connectors.PostgresSource;
import io.holdfast.time.WatermarkStrategy;
import io.holdfast.types.Types;
import java.util.Map;

/** The job of integration/e2e/connectors/follow_test.go: it copies a table, with a class for its rows and without one. */
public final class Follow {
    private static final String URL = System.getenv("DATABASE");
    private static final String PASSWORD = "${env:HOLDFAST_SECRET_PG}";

    record Account(long id, int n, String notes) {}

    private Follow() {}

    private static <R> DataStream<Change<R>> copy(StreamExecutionEnvironment env, Class<R> type, String to) {
        var source = PostgresSource.changes(URL, "accounts", type).setPassword(PASSWORD);
        DataStream<Change<R>> changes = env.fromSource(source, WatermarkStrategy.noWatermarks(), to).uid(to);
        changes.sinkTo(sink(to)).uid("to-" + to);
        return changes;
    }

    private static <R> PostgresSink<Change<R>> sink(String table) {
        return PostgresSink.<Change<R>>builder().setUrl(URL).setTable(table).setKey("id").setPassword(PASSWORD).build();
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        DataStream<Change<Account>> typed = copy(env, Account.class, "typed");
        typed.filter(change -> change.after().n() == 0).sinkTo(sink("low")).uid("to-low");
        typed.asEvents().filter(change -> change.after() != null && change.after().n() > 0)
                .map(change -> (long) change.after().n()).returns(Types.LONG)
                .keyBy(n -> n, Types.LONG).reduce(Long::sum).uid("total").print();
        copy(env, Map.class, "untyped");
        env.execute("follow");
    }
}
