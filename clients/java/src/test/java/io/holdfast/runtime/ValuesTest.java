package io.holdfast.runtime;

import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.holdfast.Warned;
import io.holdfast.types.Tuple2;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** The copies that go from one function of a chain to the next. */
class ValuesTest {
    record Point(int x, String name, Instant at) {}

    record Route(List<Point> points) {}

    record Holder(Object content) {}

    static class Link {
        Link next;
        transient Object cache;
    }

    @SuppressWarnings("unchecked")
    private static <T> T copy(T value) throws Exception {
        return (T) Values.copy(value);
    }

    @Test
    void immutableValuesAreNotCopied() throws Exception {
        Point point = new Point(1, "a", Instant.EPOCH);
        for (Object value : List.of("a", 1L, point, new Route(List.of(point)), Map.of("a", point), Thread.State.NEW, Locale.ROOT,
                com.google.protobuf.StringValue.of("a"))) {
            assertSame(value, copy(value));
        }
    }

    @Test
    void noContainerSharesWhatItHolds() throws Exception {
        List<Function<Date, Object>> containers = List.of(List::of, Set::of, Optional::of, Holder::new, date -> Tuple2.of(1, date),
                date -> Map.of("k", date), date -> new ArrayList<>(List.of(date)), date -> new LinkedList<>(List.of(date)),
                date -> new HashMap<>(Map.of(date, 1)), date -> new ConcurrentHashMap<>(Map.of(1, date)), date -> Arrays.asList(date, null),
                date -> Collections.unmodifiableList(List.of(date)), date -> new TreeMap<>(Map.of(1, date)), date -> Map.entry(1, date),
                date -> new ArrayDeque<>(List.of(date)), date -> new PriorityQueue<>(List.of(date)),
                date -> new ConcurrentLinkedQueue<>(List.of(date)), date -> new EnumMap<>(Map.of(Thread.State.NEW, date)));
        for (Function<Date, Object> container : containers) {
            Date date = new Date(0);
            Object copy = copy(container.apply(date));
            date.setTime(1_000_000);
            assertEquals(container.apply(new Date(0)).toString(), copy.toString());
        }
        int[][] table = {{1}};
        copy(table)[0][0]++;
        assertEquals(1, table[0][0]);
    }

    @Test
    void comparatorsAndTreesOfJsonAreKept() throws Exception {
        TreeSet<Integer> reversed = new TreeSet<>(Comparator.reverseOrder());
        reversed.add(1);
        TreeSet<Integer> copy = copy(reversed);
        copy.add(2);
        assertEquals("[1] [2, 1]", reversed + " " + copy);
        ObjectNode json = (ObjectNode) new ObjectMapper().readTree("{\"a\":{\"b\":1}}");
        ObjectNode changed = copy(json);
        changed.withObject("/a").put("b", true);
        assertEquals("{\"a\":{\"b\":1}} {\"a\":{\"b\":true}}", json + " " + changed);
    }

    @Test
    void aValueMayReferToItself() throws Exception {
        Link ring = new Link();
        ring.next = new Link();
        ring.next.next = ring;
        ring.cache = new StringBuilder();
        Link copy = copy(ring);
        assertNotSame(ring.next, copy.next);
        assertSame(copy, copy.next.next);
        assertSame(ring.cache, copy.cache);
    }

    @Test
    void whatCannotBeCopiedIsReported() throws Exception {
        Random random = new Random(1);
        assertSame(random, copy(new Holder(random)).content);
        Warned.of("java.util.Random cannot be copied");
    }
}
