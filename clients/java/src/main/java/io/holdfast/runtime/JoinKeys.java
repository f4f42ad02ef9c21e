package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;

/** The rules for the keys of one join. As in SQL, a key that is null or has a null part matches nothing. */
public final class JoinKeys {
    /** The bytes that stand for a key that matches nothing (docs/internals/protocol.md, 16.14). */
    static final byte[] NULL = HexFormat.of().parseHex("ff6e756c6cfff87f");
    private static final int DEEPEST = 32;

    /** One input of a join. An outer side emits its values that have no partner. In a table, a null value is a delete. */
    public record Side(JoinKeys keys, boolean outer, boolean table) {}

    /**
     * What one part of the keys has held. {@code scale} is the lowest number of digits after the point, and {@code padded} the
     * highest among the numbers whose last such digit is 0.
     */
    private record Numbers(Class<?> type, int scale, int padded) {
        static Numbers of(Number number) {
            if (number instanceof BigDecimal decimal) {
                boolean isPadded = decimal.scale() > Math.max(0, decimal.stripTrailingZeros().scale());
                return new Numbers(BigDecimal.class, decimal.scale(), isPadded ? decimal.scale() : Integer.MIN_VALUE);
            } else if (number instanceof Double || number instanceof Float) {
                return new Numbers(number.getClass(), 1, number.doubleValue() % 1 == 0 ? 1 : Integer.MIN_VALUE);
            }
            return new Numbers(number.getClass(), 0, Integer.MIN_VALUE);
        }

        Numbers and(Numbers next, boolean tagged) {
            Numbers both = new Numbers(type, Math.min(scale, next.scale), Math.max(padded, next.padded));
            if (tagged && type != next.type || both.padded > both.scale) {
                throw new IllegalArgumentException("the keys of a join have " + (type == next.type ? "decimals with different scales"
                        : "numbers of the types " + type.getSimpleName() + " and " + next.type.getSimpleName())
                        + " in the same part, which would not match even if they are equal. Give them one form in the key selectors");
            }
            return both;
        }
    }

    /** The numbers in the keys that the process has seen, by their position among the parts of a key. */
    private final Map<Integer, Numbers> seen = new ConcurrentHashMap<>();

    /** Reports whether an encoded key can have partners. */
    static boolean canMatch(ByteString key) {
        return key.size() != NULL.length || !Arrays.equals(key.toByteArray(), NULL);
    }

    /** Reports whether a key is null or has a null part. */
    static boolean hasNull(Object key) throws IllegalAccessException {
        return key == null || !Shape.isScalar(key.getClass()) && leaves(key).contains(null);
    }

    /**
     * Refuses a key with a number that could equal one in an earlier key, and yet have other bytes. {@code tagged} says that the
     * encoding includes the class of each number.
     */
    void checkNumbers(Object key, boolean tagged) throws IllegalAccessException {
        List<Object> leaves = leaves(key);
        for (int i = 0; i < leaves.size(); i++) {
            if (leaves.get(i) instanceof Number number) {
                Numbers now = Numbers.of(number);
                Numbers before = seen.get(i);
                if (before == null || !before.and(now, tagged).equals(before)) {
                    seen.merge(i, now, (earlier, next) -> earlier.and(next, tagged));
                }
            }
        }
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
