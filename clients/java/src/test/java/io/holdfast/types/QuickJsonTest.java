package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.annotation.JsonAlias;
import io.holdfast.runtime.Original;
import java.io.IOException;
import java.util.*;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Whatever the quick path reads or writes, Jackson must read or write in the same way. */
class QuickJsonTest {
    enum Colour { RED, GREEN }

    record Line(String name, long count, double price, Boolean paid) {}

    static class Base {
        long id;
    }

    static class Order extends Base {
        int number = 7;
        boolean open;
        Double rating;
        String text = "set by the constructor";
        Colour colour;
        String[] tags;
        List<Line> lines;
        transient int cache;
    }

    static class Aliased {
        @JsonAlias("other")
        int number;
    }

    private static final int CASES = Integer.getInteger("holdfast.cases", 8_000);
    private static final String ORDER = """
            {"id":-123456789012345678,"number":2147483647,"open":true,"rating":4.25,"text":"a longer text, with é and €?","colour":"RED",
             "unknown" : {"a":[1,-2.5e3,null,false,"x"]}, "cache":1, "tags":["", null],
             "lines":[{"price":0.1,"name":"n","count":0},{"paid":false,"price":1234567.890123456789},{},null]}""";
    private static final List<String> PIECES = List.of("\"", "\\", "\\n", "\\u0041", ",", ":", "{", "}", "[", "]", "-", "+", ".", "e",
            "E-", "0", "9", "00", "-0", "1e400", "99999999999", "null", "true", " ", "\t", "\0", "\177", "😀", "\ud800", "?", "\"id\":1,",
            "\"name\":\"twice\",");

    private final QuickJson quick = new QuickJson(Json.MAPPER.constructType(Order.class));
    private final Random random = new Random(1);

    /** Tries several times, since the quick path pauses after it has given up. */
    private static <T> T insisting(java.util.function.Supplier<T> attempt) {
        return java.util.stream.Stream.generate(attempt).limit(5).filter(Objects::nonNull).findFirst().orElse(null);
    }

    private byte[] changed() {
        StringBuilder text = new StringBuilder(ORDER);
        for (int changes = 1 + random.nextInt(2); changes > 0; changes--) {
            int at = random.nextInt(text.length());
            text.replace(at, at + random.nextInt(3), random.nextInt(4) == 0 ? "" : PIECES.get(random.nextInt(PIECES.size())));
        }
        byte[] bytes = text.toString().getBytes(UTF_8);
        if (random.nextInt(4) == 0) {
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
        }
        return random.nextInt(20) == 0 ? Arrays.copyOf(bytes, random.nextInt(bytes.length)) : bytes;
    }

    @Test
    void whatItReadsJacksonReadsAlike() throws IOException {
        int read = 0;
        for (int i = 0; i < CASES; i++) {
            byte[] json = i == 0 ? ORDER.getBytes(UTF_8) : changed();
            Object value = insisting(() -> quick.read(json, 0, json.length));
            if (value != null) {
                read++;
                Order expected = assertDoesNotThrow(() -> Json.MAPPER.readerFor(Order.class).readValue(json), new String(json, UTF_8));
                assertEquals(Json.MAPPER.writeValueAsString(expected), Json.MAPPER.writeValueAsString(value), new String(json, UTF_8));
                assertEquals(expected.cache, ((Order) value).cache);
            }
        }
        assertTrue(read > CASES / 20, "only " + read + " were read");
    }

    @Test
    void readsNumbersOfEveryLength() {
        for (int digits = 1; digits <= 18; digits++) {
            for (String all : List.of("999999999999999999", "100000000000000000", "918273645546372819")) {
                String number = all.substring(0, digits);
                byte[] json = ("{\"id\":" + number + ",\"rating\":" + number + ".5,\"text\":\"enough bytes follow\"}").getBytes(UTF_8);
                Order order = (Order) quick.read(json, 0, json.length);
                assertEquals(Long.parseLong(number), order.id);
                assertEquals(Double.parseDouble(number + ".5"), order.rating);
            }
        }
    }

    @Test
    void whatItWritesJacksonWritesAlike() throws IOException {
        int written = 0;
        for (int i = 0; i < CASES / 4; i++) {
            Order order = Json.MAPPER.readValue(ORDER, Order.class);
            order.id = random.nextLong() >> random.nextInt(Long.SIZE);
            order.rating = random.nextBoolean() ? random.nextInt() / 1000.0 : Double.longBitsToDouble(random.nextLong());
            order.text = PIECES.get(random.nextInt(PIECES.size())) + (char) random.nextInt(random.nextBoolean() ? 0x100 : 0x10000);
            byte[] json = insisting(() -> quick.write(order));
            if (json != null) {
                written++;
                assertArrayEquals(Json.MAPPER.writeValueAsBytes(order), json, order.text);
                Order back = (Order) insisting(() -> quick.read(json, 0, json.length));
                assertTrue(back == null || back.rating.equals(order.rating) && back.id == order.id && back.text.equals(order.text));
            }
        }
        assertTrue(written > CASES / 20, "only " + written + " were written");
    }

    private static Original original(TypeInformation<?> type, String json) throws IOException {
        return type.originals().decode(json.getBytes(UTF_8), 0, json.length());
    }

    private static boolean standsFor(String json, Consumer<Order> change) throws IOException {
        TypeInformation<Order> type = Types.POJO(Order.class);
        Original original = original(type, json);
        change.accept((Order) original.value());
        return original.encodes(original.value(), type.asExact());
    }

    @Test
    void aRecordStandsOnlyForWhatItSays() throws IOException {
        String json = "{\"id\":0,\"text\":\"t\", \"number\":1,\"rating\":0.0,\"tags\":[\"a\",null],"
                + "\"open\":false,\"lines\":[{\"count\":2,\"price\":0.0},null]}";
        assertTrue(standsFor(json, order -> order.cache = 1));
        assertTrue(standsFor(json, order -> order.lines.set(0, new Line(null, 2, 0, null))));
        List<Consumer<Order>> changes = List.of(order -> order.id = 1, order -> order.number = 2, order -> order.open = true,
                order -> order.rating = -0.0, order -> order.rating = null, order -> order.text = "u", order -> order.colour = Colour.RED,
                order -> order.tags[1] = "b", order -> order.tags = null, order -> order.lines.remove(1),
                order -> order.lines = new LinkedList<>(order.lines), order -> order.lines.set(0, new Line(null, 2, -0.0, null)),
                order -> order.lines.set(1, order.lines.get(0)));
        for (int i = 0; i < changes.size(); i++) {
            assertFalse(standsFor(json, changes.get(i)), "change " + i);
        }
        assertFalse(standsFor("{\"id\":0,\"open\":false,\"number\":1}", order -> { }), "the constructor has set the text");
        assertFalse(standsFor("{\"id\":0,\"open\":false,\"text\":\"t\",\"number\":1,\"secret\":1}", order -> { }),
                "a member is unknown");
        Original base = original(Types.POJO(Base.class), "{\"id\":0}");
        assertFalse(base.encodes(base.value(), Types.ANY), "the type is another");
        assertFalse(base.encodes(new Order(), Types.POJO(Base.class)), "the class is another");
    }

    @Test
    void annotationsAndSubclassesAreLeftToJackson() throws IOException {
        assertEquals(1, Types.POJO(Aliased.class).decode("{\"other\":1}".getBytes(UTF_8)).number);
        assertNull(new QuickJson(Json.MAPPER.constructType(Base.class)).write(new Order()));
    }
}
