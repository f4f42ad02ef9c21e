package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import java.io.IOException;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Instant;
import java.util.*;
import org.junit.jupiter.api.Test;

/** The bytes that released programs have in their state. Only Java reads them, so the golden values of the kit do not have them. */
class StoredFormsTest {
    record Order(String id, Instant at, List<Integer> parts) {}

    @Test
    void tagged() throws IOException {
        any("é", "00c3a9");
        any(7L, "010700000000000000");
        any(7, "020700000000000000");
        any(0.5, "03000000000000e03f");
        any(true, "0401");
        any(new byte[] {1}, "0501");
        any(0.5f, "06000000000000e03f");
        any((short) 7, "070700000000000000");
        any((byte) 7, "080700000000000000");
        any(Tuple2.of("a", null), "20020000000061ffffffff");
        any(Tuple3.of(1, 2L, "c"), "200900000002010000000000000009000000010200000000000000020000000063");
        any(Tuple4.of("a", "b", "c", List.of()), "200200000000610200000000620200000000630100000021");
        any(List.of("a", 1L), "2102000000006109000000010100000000000000");
        any(Set.of("a"), "22020000000061");
        any(Map.of("k", true), "2302000000006b020000000401");
        any(new BigDecimal("1.50"), "24140000006a6176612e6d6174682e426967446563696d616c04000000312e3530");
        any(DayOfWeek.MONDAY, "24130000006a6176612e74696d652e4461794f665765656b08000000224d4f4e44415922");
    }

    @Test
    void json() throws IOException {
        stored(TypeInformation.of(Order.class), new Order("é", Instant.ofEpochSecond(1), List.of(2)),
                "{\"id\":\"é\",\"at\":\"1970-01-01T00:00:01Z\",\"parts\":[2]}".getBytes(UTF_8));
        stored(Types.TUPLE(Types.STRING, Types.LONG), Tuple2.of("a", 1L), "[\"a\",1]".getBytes(UTF_8));
    }

    static class Shape {
        int sides = 4;
    }

    static class Square extends Shape {
        Object size = 2L;
        List<Order> orders = new java.util.LinkedList<>(List.of(new Order("a", Instant.EPOCH, null)));
    }

    @Test
    void exactJson() throws IOException {
        String exact = """
                 {"$java":["@Square",{"size":2,"orders":["java.util.LinkedList",[["@Order",\
                {"id":"a","at":["java.time.Instant","1970-01-01T00:00:00Z"],"parts":null}]],{}],"sides":4}],\
                "sides":4,"size":2,"orders":[{"id":"a","at":"1970-01-01T00:00:00Z","parts":null}]}\
                """.replace("@", getClass().getName() + "$");
        TypeInformation<Shape> type = TypeInformation.of(Shape.class).asExact();
        assertEquals(exact, new String(type.encode(new Square()), UTF_8));
        assertNull(Loss.between(new Square(), type.decode(exact.getBytes(UTF_8))));
        stored(Types.ANY, new java.util.TreeSet<>(Set.of("a")), "%[\"java.util.TreeSet\",[\"a\"],{}]".getBytes(UTF_8));
    }

    private static void any(Object value, String hex) throws IOException {
        stored(Types.ANY, value, HexFormat.of().parseHex(hex));
    }

    private static <T> void stored(TypeInformation<T> type, T value, byte[] bytes) throws IOException {
        assertArrayEquals(bytes, type.encode(value), value.toString());
        assertArrayEquals(new Object[] {value}, new Object[] {type.decode(bytes)});
    }
}
