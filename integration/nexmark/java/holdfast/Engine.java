import io.holdfast.Aggregation;
import io.holdfast.DataStream;
import io.holdfast.KeyedStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.functions.Configuration;
import io.holdfast.time.SlidingEventTimeWindows;
import java.time.Duration;

/** Holdfast's settings, and the queries that are written differently for Flink. */
final class Engine implements AutoCloseable {
    void execute(StreamExecutionEnvironment env, String job) throws Exception {
        env.execute(job);
    }

    /** Does nothing, because the nodes belong to the driver. */
    @Override
    public void close() {}

    static StreamExecutionEnvironment environment(String backend, String dir) {
        return StreamExecutionEnvironment.getExecutionEnvironment(new Configuration().setString("state.backend.type", backend)
                .setString("execution.checkpointing.dir", dir).setString("execution.checkpointing.incremental", "true")
                .setString("restart-strategy.type", "none"));
    }

    static DataStream<Long> slidingCounts(StreamExecutionEnvironment env, DataStream<Event> bids) {
        return bids.keyBy(bid -> bid.auction)
                .window(SlidingEventTimeWindows.of(Duration.ofSeconds(10), Duration.ofSeconds(2)))
                .<Long, Long>aggregate(Aggregation.count(), (auction, window, count, out) -> count.forEach(out::collect)).uid("count");
    }

    static DataStream<Long> leftIntervalJoin(KeyedStream<Event, Long> bids, KeyedStream<Event, Long> auctions) {
        return bids.intervalJoin(auctions).between(Duration.ofMillis(-100), Duration.ZERO).leftOuter()
                .apply((bid, auction) -> auction == null ? bid.price : bid.price - auction.price).uid("join");
    }

    /** Has the fields of a bid that the table joins need. */
    public record Offer(long person, long price) {}

    /** Has the time at which a person joined. */
    public record Member(long person, long joined) {}

    static DataStream<Long> tableJoin(StreamExecutionEnvironment env, DataStream<Event> bids, DataStream<Event> persons, boolean asOf) {
        KeyedStream<Offer, Long> offers = bids.map(bid -> new Offer(bid.person, bid.price)).keyBy(Offer::person);
        KeyedStream<Member, Long> members = persons.map(person -> new Member(person.person, person.time)).keyBy(Member::person);
        return (asOf ? offers.joinTableAsOf(members) : offers.joinTable(members))
                .apply((offer, member) -> offer.price() + member.joined() % 1000).uid("join");
    }
}
