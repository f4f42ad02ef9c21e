package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import java.io.IOException;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.*;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.junit.jupiter.api.Test;

class TypesTest {
    enum Colour { RED, GREEN { } }

    record Line(String sku, BigDecimal price, Colour colour, Instant at, List<Long> parts) {}

    record Box<T>(T content) {}

    static class Account {
        private String owner;
        private long cents;
        private transient String scratch = "not kept";

        public String getSummary() {
            return owner + cents + scratch;
        }
    }

    private static final long SEED = Long.getLong("seed", 20_261_225);

    static {
        System.setProperty("org.apache.avro.SERIALIZABLE_CLASSES", Visit.class.getName()); // as the README tells programs to
    }

    private final Random random = new Random(SEED);

    /** Decodes from the middle of an array, as a column does. */
    private static <T> T again(TypeInformation<T> type, T value) throws IOException {
        byte[] bytes = type.encode(value);
        byte[] column = new byte[bytes.length + 7];
        Arrays.fill(column, (byte) '7');
        System.arraycopy(bytes, 0, column, 3, bytes.length);
        return type.decode(column, 3, bytes.length);
    }

    private static <T> String text(TypeInformation<T> type, T value) throws IOException {
        return new String(type.encode(value), UTF_8);
    }

    private String anyText() {
        int[] limits = {0x80, 0x800, Character.MAX_CODE_POINT};
        int[] points = random.ints(random.nextInt(8), 0, limits[random.nextInt(3)]).filter(p -> p < 0xd800 || p > 0xdfff).toArray();
        return new String(points, 0, points.length);
    }

    private Line anyLine() {
        return new Line(anyText(), BigDecimal.valueOf(random.nextLong(), random.nextInt(6)), Colour.values()[random.nextInt(2)],
                Instant.ofEpochSecond(random.nextInt(), random.nextInt(1_000_000_000)), random.longs(random.nextInt(3)).boxed().toList());
    }

    private Object anyValue(int depth) {
        return switch (random.nextInt(depth == 0 ? 11 : 17)) {
            case 0 -> anyText();
            case 1 -> random.nextLong();
            case 2 -> random.nextInt();
            case 3 -> Double.longBitsToDouble(random.nextLong());
            case 4 -> Float.intBitsToFloat(random.nextInt());
            case 5 -> random.nextBoolean();
            case 6 -> (short) random.nextInt();
            case 7 -> (byte) random.nextInt();
            case 8 -> anyLine();
            case 9 -> Colour.values()[random.nextInt(2)];
            case 10 -> new UUID(random.nextLong(), random.nextLong());
            case 11 -> Tuple2.of(anyValue(depth - 1), null);
            case 12 -> Tuple3.of(anyValue(depth - 1), anyValue(depth - 1), anyValue(depth - 1));
            case 13 -> Tuple4.of(anyValue(depth - 1), 1, 2L, anyValue(depth - 1));
            case 14 -> Stream.generate(() -> anyValue(depth - 1)).limit(random.nextInt(4)).toList();
            case 15 -> Set.of(anyValue(depth - 1));
            default -> Map.of(anyValue(depth - 1), anyValue(depth - 1));
        };
    }

    @Test
    void anyValueComesBackEqualAndWithItsClass() throws IOException {
        for (int i = 0; i < 5_000; i++) {
            Object value = anyValue(3);
            assertEquals(value, again(Types.ANY, value), "-Dseed=" + SEED);
        }
    }

    @Test
    void declaredTypesComeBackEqual() throws IOException {
        TypeInformation<Tuple2<String, Map<Long, Box<Line>>>> nested = TypeInformation.of(new TypeHint<>() {});
        assertEquals("json", nested.name());
        for (int i = 0; i < 2_000; i++) {
            Object simple = anyValue(0);
            Class<?> type = simple instanceof Colour ? Colour.class : simple.getClass();
            assertEquals(simple, again(TypeInformation.ofType(type), simple), "-Dseed=" + SEED);
            Tuple2<String, Map<Long, Box<Line>>> value = Tuple2.of(anyText(), Map.of(random.nextLong(), new Box<>(anyLine())));
            assertEquals(value, again(nested, value), "-Dseed=" + SEED);
        }
    }

    @Test
    void aListThatIsCutShortIsRefusedOrHasItsFirstElements() throws IOException {
        List<String> all = Stream.generate(this::anyText).limit(20).toList();
        byte[] bytes = Types.STRING.asList().encode(all);
        int whole = 0;
        for (int length = 0; length <= bytes.length; length++) {
            try {
                assertEquals(all.subList(0, whole), Types.STRING.asList().decode(bytes, 0, length));
                whole++;
            } catch (IOException e) {
                assertEquals("the encoded list is truncated: the list ends within an element", e.getMessage());
            }
        }
        assertEquals(all.size() + 1, whole);
    }

    @Test
    void jsonIsThatOfOtherLanguages() throws IOException {
        Account account = new Account();
        account.owner = "é";
        account.cents = 7;
        assertEquals("{\"owner\":\"é\",\"cents\":7}", text(TypeInformation.of(Account.class), account));
        assertEquals("[\"a\",1,[true]]", text(Types.TUPLE(Types.STRING, Types.LONG, Types.LIST(Types.BOOLEAN)),
                Tuple3.of("a", 1L, List.of(true))));
        assertEquals("{\"sku\":\"a\",\"price\":1.10,\"colour\":\"RED\",\"at\":\"1970-01-01T00:00:00Z\",\"parts\":[]}",
                text(TypeInformation.of(Line.class), new Line("a", new BigDecimal("1.10"), Colour.RED, Instant.EPOCH, List.of())));
        // With a field that was removed, without one that was added, and behind the space of extended JSON.
        assertEquals("ada0not kept",
                TypeInformation.of(Account.class).decode(" {\"owner\":\"ada\",\"gone\":1}".getBytes(UTF_8)).getSummary());
    }

    @Test
    void messagesHaveTheirFullName() throws IOException {
        TypeInformation<com.google.protobuf.StringValue> type = TypeInformation.of(com.google.protobuf.StringValue.class);
        assertEquals("proto:google.protobuf.StringValue", type.name());
        assertEquals("a", again(type, com.google.protobuf.StringValue.of("a")).getValue());
    }

    @Test
    void avroReadsWhatAnEarlierSchemaWrote() throws IOException {
        Schema first = SchemaBuilder.record("Order").fields().requiredLong("cents").endRecord();
        Schema second = SchemaBuilder.record("Order").fields().requiredLong("cents").name("tax").type().intType().intDefault(19)
                .endRecord();
        GenericRecord order = new GenericRecordBuilder(first).set("cents", random.nextLong()).build();
        assertEquals(order, again(Avro.generic(first), order));
        byte[] stored = Avro.generic(first).encode(order);
        GenericRecord read = Avro.generic(second, first).decode(stored);
        assertEquals(List.of(order.get("cents"), 19), List.of(read.get("cents"), read.get("tax")));
        assertThrows(org.apache.avro.message.MissingSchemaException.class, () -> Avro.generic(second).decode(stored));
        assertTrue(assertThrows(IOException.class, () -> Types.ANY.encode(order)).getMessage().contains("returns"));
    }

    @Test
    void generatedAvroClassesAreKnownByTheirClass() throws IOException {
        Visit visit = new Visit();
        visit.count = -5;
        assertEquals(visit, again(Avro.specific(Visit.class), visit));
        assertEquals(visit, again(Types.ANY, visit));
    }

    @Test
    void keysThatAreEqualHaveEqualBytes() throws IOException {
        assertArrayEquals(Types.DOUBLE.asKey().encode(0.0), Types.DOUBLE.asKey().encode(-0.0));
        assertArrayEquals(Types.LONG.encode(-7L), Types.INT.encode(-7));
        assertArrayEquals(Types.FLOAT.asKey().encode(Float.NaN), Types.DOUBLE.asKey().encode(Double.longBitsToDouble(-1)));
        assertEquals("string", TypeInformation.of(Colour.class).asKey().name());
    }

    record Ranking(Set<Integer> best, TreeMap<Integer, String> names, PriorityQueue<Integer> queue) {}

    @Test
    void aComparatorIsNotLostSilently() throws IOException {
        TypeInformation<Ranking> type = TypeInformation.of(Ranking.class);
        Ranking natural = new Ranking(new TreeSet<>(Set.of(2, 1)), new TreeMap<>(Map.of(2, "b", 1, "a")), new PriorityQueue<>(Set.of(3)));
        assertEquals(natural.toString(), type.decode(type.encode(natural)).toString());
        for (Ranking reversed : List.of(new Ranking(new TreeSet<>(Comparator.reverseOrder()), null, null),
                new Ranking(null, new TreeMap<>(Comparator.reverseOrder()), null),
                new Ranking(null, null, new PriorityQueue<>(Comparator.reverseOrder())))) {
            assertTrue(assertThrows(IOException.class, () -> type.encode(reversed)).getMessage().contains("would lose its comparator"));
        }
    }

    @Test
    void whatWouldComeBackChangedIsRefused() {
        assertThrows(IOException.class, () -> Types.STRING.encode("a\ud83d"));
        assertThrows(IOException.class, () -> Types.STRING.encode("\ude00a"));
        assertThrows(IOException.class, () -> Types.INT.decode(Types.LONG.encode(1L << 31)));
        assertThrows(IOException.class, () -> Types.LONG.decode(new byte[4]));
        assertThrows(IOException.class, () -> Types.ANY.encode(new Box<>(Thread.currentThread())));
        assertThrows(IOException.class, () -> Types.ANY.encode(new TreeMap<>(Comparator.reverseOrder())));
    }
}
