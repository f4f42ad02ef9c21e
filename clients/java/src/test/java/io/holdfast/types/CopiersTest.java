package io.holdfast.types;

import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.holdfast.runtime.Copier;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.*;
import org.junit.jupiter.api.Test;

/** A copy must be what encoding and decoding give. Where that is not certain, there must be none. */
class CopiersTest {
    enum Colour { RED }

    record Line(String name, long count, List<String> tags) {}

    static class Order {
        int number = 7;
        double price = Double.NaN;
        String text = "set by the constructor";
        Colour colour = Colour.RED;
        Instant at = Instant.ofEpochSecond(5, 1);
        BigDecimal amount = new BigDecimal("1.50");
        long[] numbers = {1, 2};
        Line[] lines = {new Line("a", 1, List.of("x")), null};
        Set<Integer> set = new HashSet<>(List.of(3, 1));
        Map<String, List<Long>> map = Map.of("k", List.of(1L));
        Tuple2<String, Long> pair = Tuple2.of("a", 1L);
        Order next;
    }

    static class Special extends Order {}

    static class Cached {
        transient int cache = 1;
    }

    static class Ignoring {
        @JsonIgnore
        int hidden;
    }

    private static Object copy(TypeInformation<?> type, Object value) {
        return new Copier.Room().copy(type.copier(), value);
    }

    private static Order order(java.util.function.Consumer<Order> change) {
        Order order = new Order();
        change.accept(order);
        return order;
    }

    @Test
    void aCopyIsWhatDecodingGives() throws IOException {
        Order order = order(o -> o.next = order(inner -> inner.text = null));
        for (TypeInformation<Object> type : List.of(Types.ANY, TypeInformation.<Object>ofType(Order.class).asExact())) {
            Order copy = (Order) copy(type, order);
            Order decoded = (Order) type.decode(type.encode(order));
            assertArrayEquals(type.encode(decoded), type.encode(copy));
            assertNull(copy.next.text);
            assertEquals(List.of(decoded.set.getClass(), decoded.map.getClass(), decoded.lines[0].tags.getClass()),
                    List.of(copy.set.getClass(), copy.map.getClass(), copy.lines[0].tags.getClass()));
        }
    }

    @Test
    void aCopySharesNothingThatCanChange() throws IOException {
        Order order = order(o -> o.next = new Order());
        byte[] before = Types.ANY.encode(order);
        Order copy = (Order) copy(Types.ANY, order);
        copy.numbers[0]++;
        copy.lines[0].tags.add("y");
        copy.set.clear();
        copy.map.get("k").add(2L);
        copy.pair.f1 = 2L;
        copy.next.number++;
        assertArrayEquals(before, Types.ANY.encode(order));
    }

    @Test
    void taggedValuesKeepTheirClasses() throws IOException {
        for (Object value : List.of(1, 1L, 1f, "é", Colour.RED, Tuple3.of(1, null, List.of(2L)), Set.of(1), Map.of(1L, "a"))) {
            Object decoded = Types.ANY.decode(Types.ANY.encode(value));
            assertEquals(decoded, copy(Types.ANY, value));
            assertEquals(decoded.getClass(), copy(Types.ANY, value).getClass());
        }
    }

    @Test
    void whatEncodingMightChangeOrRefuseIsNotCopied() {
        for (Object value : List.of(new Cached(), new Ignoring(), "\ud800", new TreeSet<>(List.of(1)), new LinkedList<>(),
                order(o -> o.next = o), order(o -> o.next = new Special()), order(o -> o.set = new TreeSet<>()),
                order(o -> o.text = "x".repeat(1 << 20)), order(o -> o.map = Collections.singletonMap(null, null)),
                order(o -> o.amount = new BigDecimal("9".repeat(2000))), Tuple2.of(1, (Runnable) () -> { }))) {
            assertNull(copy(Types.ANY, value), value.getClass().getName());
        }
    }
}
