package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.util.*;
import java.util.concurrent.atomic.AtomicReference;

/** The rules for the keys of one join. As in SQL, a key that is null or has a null part matches nothing. */
public final class JoinKeys {
    /** The bytes that stand for a key that matches nothing (docs/internals/protocol.md, 16.14). */
    static final byte[] NULL = HexFormat.of().parseHex("ff6e756c6cfff87f");
    private static final int DEEPEST = 32;

    /** One input of a join. An outer side emits its values that have no partner. In a table, a null value is a delete. */
    public record Side(JoinKeys keys, boolean outer, boolean table) {}

    /** The forms of the numbers in the first key that the process has seen. */
    private final AtomicReference<List<String>> firstNumbers = new AtomicReference<>();

    /** Reports whether an encoded key can have partners. */
    static boolean canMatch(ByteString key) {
        return key.size() != NULL.length || !Arrays.equals(key.toByteArray(), NULL);
    }

    /** Reports whether a key is null or has a null part. */
    static boolean hasNull(Object key) throws IllegalAccessException {
        return key == null || !Shape.isScalar(key.getClass()) && leaves(key).contains(null);
    }

    /**
     * Warns if the numbers in a key have another form than those in the first key, because equal numbers then have different
     * bytes. {@code tagged} says that the encoding includes the class of each number.
     */
    void compareNumbers(Object key, boolean tagged) throws IllegalAccessException {
        List<String> numbers = leaves(key).stream().filter(Number.class::isInstance).map(number -> formOf(number, tagged)).toList();
        List<String> first = firstNumbers.compareAndExchange(null, numbers);
        if (first != null && first.size() == numbers.size() && !first.equals(numbers)) {
            Warnings.once("the keys of a join have numbers of the types " + first + " and " + numbers + ", which never match, "
                    + "even if they are equal. Convert them to one type in the key selectors");
        }
    }

    private static String formOf(Object number, boolean tagged) {
        if (number instanceof BigDecimal decimal) {
            return "BigDecimal with the scale " + decimal.scale();
        } else if (tagged) {
            return number.getClass().getSimpleName();
        }
        return number instanceof Double || number instanceof Float ? "fraction" : "integer";
    }

    /** Returns the parts of a key that have no parts themselves. */
    private static List<Object> leaves(Object key) throws IllegalAccessException {
        List<Object> leaves = new ArrayList<>();
        addLeaves(key, leaves, 0);
        return leaves;
    }

    private static void addLeaves(Object value, List<Object> leaves, int depth) throws IllegalAccessException {
        Collection<?> parts = value == null || depth == DEEPEST ? List.of() : partsOf(value);
        if (parts.isEmpty()) {
            leaves.add(value);
        }
        for (Object part : parts) {
            addLeaves(part, leaves, depth + 1);
        }
    }

    private static Collection<?> partsOf(Object value) throws IllegalAccessException {
        if (value instanceof Collection<?> elements) {
            return elements;
        } else if (value instanceof Map<?, ?> map) {
            return map.values();
        } else if (value instanceof Object[] array) {
            return Arrays.asList(array);
        } else if (value instanceof Enum<?> || value instanceof com.google.protobuf.Message) {
            return List.of();
        }
        List<Object> parts = new ArrayList<>();
        for (Field field : Shape.of(value.getClass()).fields) {
            if (!field.isAnnotationPresent(com.fasterxml.jackson.annotation.JsonIgnore.class)) {
                parts.add(field.get(value));
            }
        }
        return parts;
    }
}
