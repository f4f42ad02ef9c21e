import io.holdfast.*;
import io.holdfast.kafka.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.time.Duration;

/**
 * Shows whether a job behaves as in 0.3.0 or as in 0.4.0: {@code Editions BROKERS}
 *
 * <p>Nothing here is to be changed for a new client.
 */
public final class Editions {
    private static final Duration SECOND = Duration.ofSeconds(1);

    /** A message. Release 0.3.0 read a null count as 0. */
    public record Order(String sku, String size, String id, int count) {}

    /** The key of the join. */
    public record Article(String sku, String size) {}

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        KafkaSource<Order> source = KafkaSource.<Order>builder().setBootstrapServers(args[0]).setTopics("orders")
                .setStartingOffsets(OffsetsInitializer.earliest()).setValueOnlyDeserializer(new JsonDeserializationSchema<>(Order.class)).build();
        WatermarkStrategy<Order> time = WatermarkStrategy.<Order>forBoundedOutOfOrderness(SECOND).withQuietTime(SECOND);
        DataStream<Order> orders = env.fromSource(source, time, "orders").uid("orders");
        KeyedStream<Order, Article> articles = orders.keyBy(order -> new Article(order.sku, order.size), Types.POJO(Article.class));
        DataStream<String> pairs = articles.intervalJoin(articles).between(Duration.ZERO, SECOND.plusNanos(1))
                .apply((Order left, Order right) -> left.sku + " pair").uid("pairs");
        DataStream<Order> closed = orders.keyBy(Order::sku).window(TumblingEventTimeWindows.of(SECOND)).reduce((a, b) -> a).uid("windows");
        DataStream<String> alerts = closed.keyBy(Order::sku).map(order -> order.sku + " alert").uid("alerts");
        orders.map(order -> order.sku + " id=" + (order.id == null ? "none" : order.id))
                .union(pairs, closed.map(order -> order.sku + " window"), alerts).print();
        env.execute("editions");
    }
}
