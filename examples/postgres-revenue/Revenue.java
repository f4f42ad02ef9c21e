import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.time.*;

/** Keeps a table of revenue by day and country current, from the tables of orders and customers. */
public class Revenue {
    static final String URL = System.getenv("DATABASE");
    static final String PASSWORD = "${env:HOLDFAST_SECRET_PG}";

    record Order(long customer, long cents) {}

    record Customer(long id, String country) {}

    record Sale(String country, long cents) {}

    record Row(LocalDate day, String country, long cents) {}

    static void asRow(String country, TimeWindow window, Iterable<Long> cents, Collector<Row> out) {
        var day = LocalDate.ofInstant(Instant.ofEpochMilli(window.getStart()), ZoneOffset.UTC);
        out.collect(new Row(day, country, cents.iterator().next()));
    }

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var changes = PostgresSource.changes(URL, "customers", Customer.class).setPassword(PASSWORD);
        var customers = env.fromSource(changes, WatermarkStrategy.noWatermarks(), "customers").uid("customers");
        var inserts = PostgresSource.inserts(URL, "orders", Order.class).setPassword(PASSWORD).setEventTime("at");
        env.fromSource(inserts, WatermarkStrategy.noWatermarks(), "orders").uid("orders")
                .keyBy(Order::customer)
                .joinTable(customers, Customer.class).leftOuter()
                .apply((order, customer) -> new Sale(customer == null ? "unknown" : customer.country(), order.cents())).uid("locate")
                .keyBy(Sale::country)
                .window(TumblingEventTimeWindows.of(Duration.ofDays(1))).earlyResults(Duration.ofSeconds(1))
                .aggregate(Aggregation.sum(Sale::cents, Types.LONG), Revenue::asRow).uid("per-day")
                .sinkTo(PostgresSink.<Row>builder().setUrl(URL).setTable("revenue").setKey("day", "country").setPassword(PASSWORD).build());
        env.execute("revenue");
    }
}
