import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.time.*;
import java.time.*;

/** Reports orders that are not paid within 15 minutes. */
public class MissingPayment {
    record Order(String id, String customer, Instant at) {}

    record Payment(String order, Instant at) {}

    record Outcome(Order order, boolean paid) {}

    static <T> DataStream<T> read(StreamExecutionEnvironment env, String name, Class<T> type) {
        var source = FileSource.of(name + ".csv", Formats.csv(), type).setEventTime("at");
        return env.fromSource(source, WatermarkStrategy.noWatermarks(), name).uid(name);
    }

    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment();
        var orders = read(env, "orders", Order.class).keyBy(Order::id);
        var payments = read(env, "payments", Payment.class).keyBy(Payment::order);
        orders.intervalJoin(payments).between(Duration.ZERO, Duration.ofMinutes(15)).leftOuter()
                .apply((order, payment) -> new Outcome(order, payment != null)).uid("match")
                .filter(outcome -> !outcome.paid())
                .map(outcome -> outcome.order().customer() + " has not paid " + outcome.order().id() + " in time")
                .finalResults()
                .print();
        env.execute("missing-payment");
    }
}
