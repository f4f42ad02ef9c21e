package io.holdfast.runtime;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.DataStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.PostgresSink;
import io.holdfast.kafka.JsonDeserializationSchema;
import io.holdfast.kafka.KafkaSource;
import java.lang.reflect.Field;
import java.util.Properties;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Which sources may not leave out tombstones. */
class TombstonesTest {
    record User(String id) {}

    private static boolean feedsRows(Consumer<DataStream<User>> build) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        build.accept(env.addSource(new KafkaSource<>("users", new JsonDeserializationSchema<>(User.class), new Properties())));
        Field field = StreamExecutionEnvironment.class.getDeclaredField("graph");
        field.setAccessible(true);
        Graph graph = (Graph) field.get(env);
        graph.compile();
        return graph.feedsRows(graph.head(1));
    }

    private static void join(DataStream<User> users, DataStream<User> table) {
        users.keyBy(User::id).joinTable(table.keyBy(User::id)).apply((user, row) -> row).print();
    }

    private static PostgresSink<User> upserts() {
        return PostgresSink.<User>builder().setUrl("postgres://app@db.invalid/shop").setTable("users").setKey("id").build();
    }

    @Test
    void aTombstoneFailsIfItsRowWouldStay() throws Exception {
        assertTrue(feedsRows(users -> join(users, users.filter(user -> true))));
        assertTrue(feedsRows(users -> users.sinkTo(upserts())));
        assertFalse(feedsRows(users -> join(users, users.asEvents())));
        assertFalse(feedsRows(users -> users.keyBy(User::id).reduce((a, b) -> b).sinkTo(upserts())));
    }
}
