package io.holdfast;

import io.holdfast.connectors.Change;
import io.holdfast.functions.MapFunction;
import io.holdfast.kafka.RowDeserializationSchema;
import io.holdfast.runtime.Node;
import io.holdfast.runtime.RowColumns;
import io.holdfast.runtime.Rows;
import io.holdfast.simple.v1.BuiltIn;
import io.holdfast.simple.v1.ConnectorSource;
import io.holdfast.types.Types;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A SELECT in PostgreSQL's SQL over named streams, from {@link StreamExecutionEnvironment#sql}:
 *
 * <pre>{@code
 * env.sql("SELECT country, sum(cents) AS cents FROM orders GROUP BY 1").input("orders", orders, Order.class).toChanges(Revenue.class)
 * }</pre>
 *
 * <p>Rows are records or POJOs, and a field such as {@code customerId} is the column {@code customer_id}. Provisional values wait as
 * in {@link DataStream#finalResults()}. The nodes plan and run the query, so a wrong query fails {@code execute}, with its line and
 * column. docs/guides/sql-in-programs.md has the rules.
 */
public final class SqlQuery {
    /** An input. It has no stream if the query follows a table by itself. */
    private record Table(BuiltIn.Builder declared, DataStream<?> stream) {}

    private final StreamExecutionEnvironment env;
    private final String text;
    private final Map<String, Table> inputs = new LinkedHashMap<>();

    SqlQuery(StreamExecutionEnvironment env, String text) {
        this.env = env;
        this.text = text;
    }

    /** Adds a stream of rows as a table. With a key, each row replaces the earlier row of its key. */
    public <T> SqlQuery input(String name, DataStream<T> rows, Class<T> type, String... key) {
        RowColumns.warnOfDurations(name, type);
        return add(name, new Table(declared("sql-input", type, false, key), rows));
    }

    /**
     * Adds a stream of changes as a table, with the fields of its primary key. The changes that come straight from a PostgresSource need
     * no key: the query follows that table by itself, with the table's own columns, and keeps transactions whole.
     */
    public <T> SqlQuery changes(String name, DataStream<Change<T>> changes, Class<T> type, String... key) {
        Node decoder = changes.edges.get(0).from();
        Node source = changes.edges.size() == 1 && decoder.input() != null ? decoder.input().from() : decoder;
        ConnectorSource table = source.step.getConnectorSource();
        if (!table.getConnector().equals("postgres")) {
            RowColumns.warnOfDurations(name, type);
            return add(name, new Table(declared("sql-input", type, true, key), changes));
        }
        BuiltIn.Builder followed = BuiltIn.newBuilder().setName("sql-input");
        followed.putProperties("table", String.join(", ", table.getPathsList()));
        table.getPropertiesMap().forEach((property, value) -> followed.putProperties("source." + property, value));
        env.graph.timing.dropIfUnread(List.of(source, decoder));
        return add(name, new Table(followed, null));
    }

    /** Names the field of an input that equals the timestamp of each record, so that windows of that field close. */
    public SqlQuery eventTime(String input, String field) {
        if (!inputs.containsKey(input)) {
            throw new IllegalArgumentException("the query has no input " + input + " so far, only " + inputs.keySet());
        }
        inputs.get(input).declared.putProperties("event-time", field);
        return this;
    }

    /** Returns the result as plain rows. That needs a result that only grows, or inputs that end. */
    public <R> SingleOutputStreamOperator<R> toRows(Class<R> type) {
        return results(declared("sql", type, false), new RowDeserializationSchema<>(type));
    }

    /**
     * Returns the changes of the result. The key names the columns that identify a row. By default they are the key of the sink that
     * takes the changes, or else columns that the query makes unique.
     */
    public <R> SingleOutputStreamOperator<Change<R>> toChanges(Class<R> type, String... key) {
        return results(declared("sql", type, true, key), RowDeserializationSchema.ofChanges(type));
    }

    private SqlQuery add(String name, Table table) {
        table.declared.putProperties("name", name);
        if (inputs.putIfAbsent(name, table) != null) {
            throw new IllegalArgumentException("two inputs of the query have the name " + name);
        }
        return this;
    }

    private static BuiltIn.Builder declared(String operator, Class<?> type, boolean changes, String... key) {
        return BuiltIn.newBuilder().setName(operator).putProperties("columns", RowColumns.declaration(type))
                .putProperties("changes", String.valueOf(changes)).putProperties("key", String.join(",", key));
    }

    private <R> SingleOutputStreamOperator<R> results(BuiltIn.Builder query, RowDeserializationSchema<R> rows) {
        MapFunction<Object, byte[]> toRow = Rows::write;
        List<Node.Edge> edges = new ArrayList<>();
        for (Table table : inputs.values()) {
            Node input = env.graph.add(new Node(table.stream == null ? List.of()
                    : List.of(new Node.Argument(table.stream.routed(Node.Routing.FORWARD), Types.BYTES, toRow))));
            input.step.setBuiltIn(table.declared);
            edges.add(new Node.Edge(input, null, Node.Routing.FORWARD));
        }
        Node step = env.graph.add(new Node(List.of(new Node.Argument(edges, Types.BYTES, null))));
        step.step.setBuiltIn(query.putProperties("text", text));
        return env.deserialized(step, rows);
    }
}
