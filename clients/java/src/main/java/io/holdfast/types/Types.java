package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.holdfast.runtime.Warnings;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.*;
import java.util.function.LongFunction;

/** The encodings of common types. Go, Python and TypeScript store state in the same encodings, except for {@link #ANY}. */
public final class Types {
    /** Text, as UTF-8. */
    public static final TypeInformation<String> STRING =
            new TypeInformation<>("string", String.class, Types::utf8, (data, at, n) -> new String(data, at, n, UTF_8));
    /** Raw bytes, stored unchanged. */
    public static final TypeInformation<byte[]> BYTES =
            new TypeInformation<>("bytes", byte[].class, bytes -> bytes, (data, at, n) -> Arrays.copyOfRange(data, at, at + n));
    /** One byte. */
    public static final TypeInformation<Boolean> BOOLEAN =
            new TypeInformation<>("bool", Boolean.class, b -> new byte[] {(byte) (b ? 1 : 0)}, (data, at, n) -> data[at] != 0);
    /** Stored as int64. */
    public static final TypeInformation<Long> LONG = integer(Long.class, n -> n);
    /** Stored as int64. Reading a number that does not fit fails. */
    public static final TypeInformation<Integer> INT = integer(Integer.class, n -> (int) n);
    /** Stored as float64. */
    public static final TypeInformation<Double> DOUBLE = fraction(Double.class, Double::longBitsToDouble);
    /** Stored as float64. */
    public static final TypeInformation<Float> FLOAT = fraction(Float.class, bits -> (float) Double.longBitsToDouble(bits));
    /**
     * Any value, with its class. Streams have this type unless {@code returns} names another. Only Java can read this encoding.
     */
    public static final TypeInformation<Object> ANY = new TypeInformation<>("bytes", null, value -> Tagged.encode(value, Form.EXACT),
            Tagged::decode, Tagged::encode, Tagged::decode, Tagged::copy);

    /** The index of a type is its tag in {@link #ANY}. Tags are stored, so add new types only at the end. */
    static final List<TypeInformation<?>> SIMPLE = List.of(STRING, LONG, INT, DOUBLE, BOOLEAN, BYTES, FLOAT,
            integer(Short.class, n -> (short) n), integer(Byte.class, n -> (byte) n));

    private static final VarHandle INT64 = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private Types() {}

    /** JSON with the fields of a record, or of a class that has a constructor without arguments. */
    public static <T> TypeInformation<T> POJO(Class<T> type) {
        return Json.of(type);
    }

    /** A JSON array of the fields. */
    public static <T extends Tuple> TypeInformation<T> TUPLE(TypeInformation<?>... fields) {
        return Json.of(Tuple.newInstance(fields.length).getClass(), fields);
    }

    /** A JSON array. */
    public static <E> TypeInformation<List<E>> LIST(TypeInformation<E> elements) {
        return Json.of(List.class, elements);
    }

    /** A JSON object. */
    public static <K, V> TypeInformation<Map<K, V>> MAP(TypeInformation<K> keys, TypeInformation<V> values) {
        return Json.of(Map.class, keys, values);
    }

    static byte[] floatKey(double key) throws IOException {
        if (key == 0 && 1 / key < 0) {
            Warnings.once("the keys -0.0 and 0.0 count as one key, though they are not equal in Java. "
                    + "With enableFlinkSemantics() they are two");
        }
        return DOUBLE.encode(key + 0.0);
    }

    private static <T extends Number> TypeInformation<T> integer(Class<T> type, LongFunction<T> narrow) {
        return new TypeInformation<>("int64", type, n -> write(n.longValue()), (data, at, length) -> {
            long stored = read(data, at, length);
            T value = narrow.apply(stored);
            if (value.longValue() != stored) {
                throw new IOException(stored + " does not fit into " + type.getSimpleName() + ": use Long");
            }
            return value;
        });
    }

    private static <T extends Number> TypeInformation<T> fraction(Class<T> type, LongFunction<T> ofBits) {
        return new TypeInformation<>("float64", type, n -> write(Double.doubleToLongBits(n.doubleValue())),
                (data, at, length) -> ofBits.apply(read(data, at, length)));
    }

    private static byte[] write(long number) {
        byte[] bytes = new byte[Long.BYTES];
        INT64.set(bytes, 0, number);
        return bytes;
    }

    private static long read(byte[] data, int at, int length) throws IOException {
        if (length != Long.BYTES) {
            throw new IOException("a number needs 8 bytes, but this value has " + length);
        }
        return (long) INT64.get(data, at);
    }

    /** Reports whether a string has no lone surrogate. */
    static boolean isWellFormed(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSurrogate(text.charAt(i)) && !Character.isSupplementaryCodePoint(text.codePointAt(i++))) {
                return false;
            }
        }
        return true;
    }

    private static byte[] utf8(String text) throws IOException {
        if (!isWellFormed(text)) { // getBytes would write "?", and so make one key of two
            throw new IOException("a string contains an unpaired surrogate, which UTF-8 cannot encode");
        }
        return text.getBytes(UTF_8);
    }
}
