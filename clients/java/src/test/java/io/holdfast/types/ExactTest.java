package io.holdfast.types;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.annotation.*;
import com.google.protobuf.StringValue;
import io.holdfast.Warned;
import io.holdfast.state.ValueStateDescriptor;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Values keep their classes and contents between steps and in state, or are reported. */
class ExactTest {
    interface Animal {}

    record Dog(String name) implements Animal {}

    record Box<T>(T content) {}

    record Holder(Object content) {}

    record Kennel(Animal animal, Number weight, Set<String> tricks, Map<Dog, Long> friends, Optional<Dog> mother, Animal[] litter) {}

    static class Base {
        int id = 1;
    }

    static class Hiding extends Base {
        int id = 2;
    }

    static class WithoutConstructor {
        final long cents;

        WithoutConstructor(long amount) {
            cents = amount;
        }
    }

    static class Tagging extends ArrayList<String> {
        String tag;
    }

    /** An immutable list, as libraries have them. */
    static class Repeated extends AbstractList<String> {
        int times;

        @Override
        public String get(int index) {
            return "a";
        }

        @Override
        public int size() {
            return times;
        }
    }

    static class Renamed {
        @JsonProperty("user_id")
        String user = "a";
        @JsonFormat(shape = JsonFormat.Shape.STRING)
        long number = 7;
        List<Dog> dogs = List.of(new Dog("b"));
        Map<String, Long> counts = new HashMap<>(Map.of("c", 1L));
    }

    static class Defaulted {
        @JsonInclude(JsonInclude.Include.NON_NULL)
        String name = "default";
    }

    static class Connected {
        int port;
        @JsonIgnore
        Runnable callback;
    }

    static class Tree {
        @JsonManagedReference
        List<Leaf> leaves = new ArrayList<>();
    }

    static class Leaf {
        @JsonBackReference
        Tree tree;
    }

    record Visitor(String name, ZonedDateTime at) {}

    private static <T> T again(TypeInformation<T> type, T value) throws IOException {
        return type.asExact().decode(type.asExact().encode(value));
    }

    private static List<Object> unusual() {
        java.sql.Timestamp stamp = new java.sql.Timestamp(-1_000);
        stamp.setNanos(123_456_789);
        return List.of(5L, (short) 5, (byte) 5, 'c', 0.1f, Double.NaN, -0.0, new BigDecimal("12345678901234567.890"), BigInteger.TEN,
                new UUID(1, 2), new Date(5), stamp, new java.sql.Date(5), ZonedDateTime.of(2024, 3, 30, 12, 0, 0, 0,
                ZoneId.of("Europe/Berlin")),
                ZoneId.of("Asia/Tokyo"), ZoneOffset.ofHours(2), YearMonth.of(2024, 2), Duration.ofNanos(1), DayOfWeek.MONDAY,
                Locale.GERMANY,
                new Dog("a"), new Box<>(new Box<>(5L)), Tuple2.of(1L, new Dog(null)), Optional.of(5L), Optional.empty(),
                new TreeMap<>(Map.of(3L, 1, 1L, 2)), new TreeSet<>(Set.of("b", "a")), new LinkedList<>(Arrays.asList(1L, null)),
                new ConcurrentHashMap<>(Map.of(new Dog("k"), 1L)), EnumSet.of(Month.MAY), new EnumMap<>(Map.of(Month.MAY, 1L)),
                new AbstractMap.SimpleEntry<>(1L, "a"), BitSet.valueOf(new long[] {5}), StringValue.of("a"), new long[] {1},
                new byte[] {-1},
                new Object[] {1L, new Dog("a")});
    }

    @Test
    void anyValueKeepsItsClassWhereLessIsDeclared() throws IOException {
        for (Object value : unusual()) {
            Object inField = again(TypeInformation.of(Holder.class), new Holder(value)).content;
            for (Object arrived : List.of(inField, again(Types.ANY, value), ((List<?>) again(Types.ANY, List.of(value))).get(0))) {
                assertEquals(value.getClass(), arrived.getClass());
                assertArrayEquals(new Object[] {value}, new Object[] {arrived});
            }
        }
    }

    @Test
    void interfacesAndKeysOfMapsComeBack() throws IOException {
        Kennel kennel = new Kennel(new Dog("a"), 5L, new LinkedHashSet<>(List.of("z", "a", "m")), Map.of(new Dog("b"), 1L),
                Optional.of(new Dog("c")), null);
        Kennel arrived = again(TypeInformation.of(Kennel.class), kennel);
        assertEquals(kennel, arrived);
        assertEquals(List.of("z", "a", "m"), List.copyOf(arrived.tricks));
        Animal[] litter = {new Dog("d")};
        assertArrayEquals(litter, again(TypeInformation.of(Kennel.class), new Kennel(null, null, null, null, null, litter)).litter);
    }

    @Test
    void classesThatJacksonCannotMapComeBack() throws IOException {
        Hiding hiding = new Hiding();
        hiding.id = 3;
        ((Base) hiding).id = 4;
        Base base = again(TypeInformation.of(Base.class), hiding);
        assertEquals(List.of(3, 4), List.of(((Hiding) base).id, base.id));
        assertEquals(7, again(TypeInformation.of(WithoutConstructor.class), new WithoutConstructor(7)).cents);
        Tagging list = new Tagging();
        list.tag = "t";
        list.add("a");
        assertEquals(List.of("t", list), Stream.of((Tagging) again(Types.ANY, list)).flatMap(l -> Stream.of(l.tag, l)).toList());
        Defaulted unnamed = new Defaulted();
        unnamed.name = null;
        assertNull(again(TypeInformation.of(Defaulted.class), unnamed).name);
        assertEquals("7", again(TypeInformation.of(Holder.class), new Holder(new AtomicLong(7))).content.toString());
    }

    @Test
    void collectionsOfLibrariesComeBack() throws IOException {
        Repeated repeated = new Repeated();
        repeated.times = 2;
        assertEquals(2, ((Repeated) again(Types.ANY, repeated)).times);
        List<String> paths = com.google.protobuf.FieldMask.newBuilder().addPaths("a").build().getPathsList();
        assertArrayEquals(Types.ANY.encode(List.of("a")), Types.ANY.encode(paths));
        com.fasterxml.jackson.databind.JsonNode tree = Json.MAPPER.createObjectNode().put("n", 5L).put("yes", true).putNull("none");
        assertEquals(tree, again(Types.ANY, tree));
    }

    @Test
    void whatPlainJsonHoldsStaysPlain() throws IOException {
        assertEquals("{\"number\":\"7\",\"dogs\":[{\"name\":\"b\"}],\"counts\":{\"c\":1},\"user_id\":\"a\"}",
                new String(TypeInformation.of(Renamed.class).asExact().encode(new Renamed()), UTF_8));
        Tree tree = new Tree();
        Stream.generate(Leaf::new).limit(50).peek(leaf -> leaf.tree = tree).forEach(tree.leaves::add);
        assertArrayEquals(TypeInformation.of(Tree.class).encode(tree), TypeInformation.of(Tree.class).asExact().encode(tree));
        Warned.notOf("ExactTest$Tree");
    }

    @Test
    void whatCannotBeKeptIsReportedByClassAndField() throws IOException {
        Connected connected = new Connected();
        connected.port = 7;
        connected.callback = () -> { };
        String lost = assertThrows(IOException.class, () -> again(TypeInformation.of(Connected.class), connected)).getMessage();
        assertTrue(lost.contains("the field callback of " + Connected.class.getName()) && lost.contains("transient"), lost);
        String refusal = assertThrows(IOException.class, () -> again(TypeInformation.of(Holder.class),
                new Holder(new TreeSet<>(Comparator.reverseOrder())))).getMessage();
        assertTrue(refusal.contains("the field content of " + Holder.class.getName() + ": a TreeSet would lose its comparator"), refusal);
    }

    @Test
    void keysKeepTheirBytesAndReportWhatTheyLose() throws IOException {
        Visitor visitor = new Visitor("a", ZonedDateTime.of(2024, 1, 1, 0, 0, 0, 0, ZoneId.of("Europe/Berlin")));
        TypeInformation<Visitor> type = TypeInformation.of(Visitor.class);
        assertArrayEquals(type.encode(visitor), type.asKey().encode(visitor));
        Warned.of("the field at of " + Visitor.class.getName());
        assertEquals(visitor, type.asExactKey().decode(type.asExactKey().encode(visitor)));
    }

    @Test
    void bytesFromOutsideChooseNoClass() throws IOException {
        byte[] exact = TypeInformation.of(Holder.class).asExact().encode(new Holder(new Dog("a")));
        assertEquals(Map.of("name", "a"), Types.POJO(Holder.class).decode(exact).content);
    }

    static class Savings extends Base {
        long balance;
    }

    record Paid(long balance) implements Animal {}

    record Aliased(@JsonAlias("cents") long balance) implements Animal {}

    @JsonIgnoreProperties("cents")
    record Dropped(long balance) implements Animal {}

    /** Reads a value that was stored when its field balance had the name cents. */
    private static <T> T renamed(TypeInformation<T> type, T value) throws IOException {
        new ValueStateDescriptor<>("declared", type);
        String stored = new String(type.asExact().encode(value), ISO_8859_1).replace("\"balance\"", "\"cents\"  ");
        return type.asExact().decode(stored.getBytes(ISO_8859_1));
    }

    @Test
    void aClassThatTheClusterDoesNotCompareLosesNoField() throws IOException {
        TypeInformation<Animal> animals = TypeInformation.of(Animal.class);
        TypeInformation<Holder> holders = TypeInformation.of(Holder.class);
        for (Executable read : List.<Executable>of(() -> renamed(TypeInformation.of(Base.class), new Savings()),
                () -> renamed(animals, new Paid(500)), () -> renamed(holders, new Holder(new Paid(500))))) {
            String refusal = assertThrows(IOException.class, read).getMessage();
            assertTrue(refusal.contains("has the field cents, which the class no longer has"), refusal);
        }
        assertEquals(new Aliased(500), renamed(animals, new Aliased(500)));
        assertEquals(new Aliased(500), renamed(holders, new Holder(new Aliased(500))).content);
        assertEquals(new Dropped(0), renamed(animals, new Dropped(500)));
        assertEquals(new Dropped(0), renamed(holders, new Holder(new Dropped(500))).content);
    }

    @Test
    void fieldsMayBeAddedRemovedAndWidened() throws IOException {
        new ValueStateDescriptor<>("declared", WithoutConstructor.class); // the cluster compares the fields of such a class
        String stored = " {\"$java\":[\"" + WithoutConstructor.class.getName() + "\",{\"cents\":[\"java.lang.Integer\",7],\"gone\":true}]}";
        assertEquals(7, TypeInformation.of(WithoutConstructor.class).asExact().decode(stored.getBytes(UTF_8)).cents);
        stored = " {\"$java\":[\"" + Visitor.class.getName() + "\",{\"name\":\"a\"}]}";
        assertEquals(new Visitor("a", null), TypeInformation.of(Visitor.class).asExact().decode(stored.getBytes(UTF_8)));
    }
}
