import org.apache.flink.api.common.functions.JoinFunction;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Flink's settings, and what takes the place of the joins that its DataStream API does not have. */
final class Engine {
    private Engine() {}

    static StreamExecutionEnvironment environment(String backend, String dir) {
        Configuration settings = new Configuration();
        settings.setString("state.backend.type", backend.equals("filesystem") ? "hashmap" : backend);
        settings.setString("execution.checkpointing.dir", dir);
        settings.setString("execution.checkpointing.incremental", String.valueOf(backend.equals("rocksdb")));
        settings.setString("restart-strategy.type", "none");
        settings.setString("pipeline.object-reuse", "true");
        settings.setString("taskmanager.memory.managed.size", "512m");
        settings.setString("rest.address", "127.0.0.1");
        settings.setString("rest.bind-address", "127.0.0.1");
        settings.setString("rest.port", "0");
        settings.setString("jobmanager.bind-host", "127.0.0.1");
        return StreamExecutionEnvironment.getExecutionEnvironment(settings);
    }

    static DataStream<Long> leftIntervalJoin(KeyedStream<Event, Long> bids, KeyedStream<Event, Long> auctions) {
        throw new UnsupportedOperationException("Flink's DataStream API has no left interval join: run this query only on Holdfast");
    }

    static DataStream<Long> tableJoin(DataStream<Event> events, JoinFunction<Event, Event, Long> join) {
        return events.keyBy(event -> event.person).flatMap(new Queries.Enrich(join)).uid("join");
    }
}
