import io.holdfast.DataStream;
import io.holdfast.KeyedStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.functions.Configuration;
import io.holdfast.functions.JoinFunction;
import java.time.Duration;

/** Holdfast's settings, and the joins that Flink's DataStream API does not have. */
final class Engine {
    private Engine() {}

    static StreamExecutionEnvironment environment(String backend, String dir) {
        return StreamExecutionEnvironment.getExecutionEnvironment(new Configuration().setString("state.backend.type", backend)
                .setString("execution.checkpointing.dir", dir).setString("execution.checkpointing.incremental", "true")
                .setString("restart-strategy.type", "none"));
    }

    static DataStream<Long> leftIntervalJoin(KeyedStream<Event, Long> bids, KeyedStream<Event, Long> auctions) {
        return bids.intervalJoin(auctions).between(Duration.ofMillis(-100), Duration.ZERO).leftOuter()
                .apply((bid, auction) -> auction == null ? bid.price : bid.price - auction.price).uid("join");
    }

    static DataStream<Long> tableJoin(DataStream<Event> events, JoinFunction<Event, Event, Long> join) {
        KeyedStream<Event, Long> persons = events.filter(event -> event.kind == Queries.PERSON).keyBy(person -> person.person);
        return events.filter(event -> event.kind == Queries.BID).keyBy(bid -> bid.person).joinTableAsOf(persons).apply(join).uid("join");
    }
}
