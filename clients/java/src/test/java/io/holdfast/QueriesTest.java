package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.types.Types;
import java.util.*;
import java.util.stream.Stream;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Queries against the nodes of HOLDFAST_ADDRESS, from integration/e2e/queries. */
@EnabledIfEnvironmentVariable(named = "HOLDFAST_TEST_QUERIES", matches = ".+")
@Timeout(120)
class QueriesTest {
    record Order(String customer, long amount) {}

    private static final ValueStateDescriptor<Order> LAST = new ValueStateDescriptor<>("last", Order.class);
    private static final ListStateDescriptor<Long> SEEN = new ListStateDescriptor<>("seen", Long.class);
    private static final MapStateDescriptor<String, Long> ITEMS = new MapStateDescriptor<>("items", String.class, Long.class);

    static class Keep extends RichMapFunction<Long, Long> {
        private transient ValueState<Order> last;
        private transient ListState<Long> seen;
        private transient MapState<String, Long> items;

        @Override
        public void open(OpenContext context) {
            last = getRuntimeContext().getState(LAST);
            seen = getRuntimeContext().getListState(SEEN);
            items = getRuntimeContext().getMapState(ITEMS);
        }

        @Override
        public Long map(Long n) throws Exception {
            last.update(new Order("ann", n));
            seen.add(n);
            items.put("i" + n, n);
            return n;
        }
    }

    @Test
    void everyKindOfState() throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().enableCheckpointing(200);
        env.fromData(0L, 1L, 2L, 3L, 4L, 5L).keyBy(n -> n % 3, Types.LONG).map(new Keep()).uid("keep").print();
        env.execute("java");
        try (QueryClient client = new QueryClient()) {
            StateQuery.Entry<Long, Order> last = client.state("java", "keep", LAST, Types.LONG).get(1L);
            assertEquals(new Order("ann", 4), last.value());
            assertTrue(last.checkpoint() > 0);
            StateQuery<Long, List<Long>> seen = client.state("java", "keep", SEEN, Types.LONG);
            assertEquals(Arrays.asList(List.of(2L, 5L), null), seen.getMany(List.of(2L, 9L)).stream().map(e -> e.value()).toList());
            MapQuery<Long, String, Long> items = client.state("java", "keep", ITEMS, Types.LONG);
            assertEquals(Map.of("i0", 0L, "i3", 3L), items.get(0L).value());
            assertEquals(3L, items.entry("i3").get(0L).value());
            var first = seen.page("", 2);
            var rest = seen.page(first.next(), 2);
            assertEquals(List.of(0L, 1L, 2L),
                    Stream.of(first, rest).flatMap(p -> p.entries().stream()).map(e -> e.key()).sorted().toList());
            assertEquals("", rest.next());
            assertEquals("JOB_STATE", assertThrows(QueryException.class, () -> seen.live().get(1L)).getReason());
        }
    }

    @Test
    void aDeadNodeIsPassedOver() {
        for (int i = 0; i < 12; i++) { // each client begins at a random node
            try (QueryClient client = new QueryClient()) {
                var query = client.state("none", "keep", LAST, Types.LONG);
                assertEquals("JOB_NOT_FOUND", assertThrows(QueryException.class, () -> query.get(1L)).getReason());
            }
        }
    }
}
