import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.time.*;
import java.util.List;

/**
 * Keeps copies of two tables of PostgreSQL, and histories with every version of their rows: {@code Tables DATABASE SCHEMA}
 *
 * <p>The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client.
 */
public final class Tables {
    private static final String PASSWORD = "${env:HOLDFAST_SECRET_PG}";

    /** A row of the tables. */
    public record Account(long id, long version) {}

    private static <T> PostgresSink.Builder<T> table(String url, String name) {
        return PostgresSink.<T>builder().setUrl(url).setTable(name).setPassword(PASSWORD);
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        for (String name : List.of("small", "large")) {
            String target = args[1] + "." + name;
            var source = PostgresSource.changes(args[0], name, Account.class).setPassword(PASSWORD).setProperty("chunk.max-rows", "20");
            DataStream<Change<Account>> changes = env.fromSource(source, WatermarkStrategy.noWatermarks(), name).uid(name);
            changes.sinkTo(Tables.<Change<Account>>table(args[0], target + "_copy").setKey("id").build()).uid(name + "-copy");
            DataStream<Account> versions = changes.filter(change -> change.after() != null).map(Change::after);
            versions.sinkTo(Tables.<Account>table(args[0], target + "_history").build()).uid(name + "-history");
        }
        env.execute("tables");
    }
}
