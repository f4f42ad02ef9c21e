import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.*;
import io.holdfast.time.*;
import java.math.BigDecimal;
import java.time.*;

/** Adds up the orders of each customer and day, from orders.csv into the directory totals. It needs neither a cluster nor Kafka. */
public class FirstJob {
    record Order(String customer, BigDecimal amount, Instant at) {}

    record Total(LocalDate day, String customer, BigDecimal amount) {}

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        FileSource<Order> orders = FileSource.of("orders.csv", Formats.csv(), Order.class).setEventTime("at");
        env.fromSource(orders, WatermarkStrategy.noWatermarks(), "orders")
                .map(order -> new Total(LocalDate.ofInstant(order.at, ZoneOffset.UTC), order.customer, order.amount))
                .keyBy(Total::customer)
                .window(TumblingEventTimeWindows.of(Duration.ofDays(1)))
                .reduce((a, b) -> new Total(a.day, a.customer, a.amount.add(b.amount)))
                .sinkTo(FileSink.of("totals", Formats.csv()));
        env.execute("totals");
    }
}
