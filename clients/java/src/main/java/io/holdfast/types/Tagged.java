package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** The encoding {@link Types#ANY}: a byte that says what the value is, and then the value. */
final class Tagged {
    private static final int TUPLE = 32;
    private static final int LIST = 33;
    private static final int SET = 34;
    private static final int MAP = 35;
    private static final int NAMED = 36;
    private static final TypeInformation<List<Object>> PARTS = Types.ANY.asList();
    private static final TypeInformation<List<byte[]>> NAME_AND_VALUE = Types.BYTES.asList();
    private static final Map<String, Class<?>> CLASSES = new ConcurrentHashMap<>();
    private static final Map<Class<?>, TypeInformation.Encoder<Object>> ENCODERS = new ConcurrentHashMap<>();

    private Tagged() {}

    static byte[] encode(Object value) throws IOException {
        Class<?> type = value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass();
        TypeInformation.Encoder<Object> encoder = ENCODERS.get(type);
        if (encoder == null) {
            encoder = encoder(value, type);
            ENCODERS.put(type, encoder);
        }
        return encoder.encode(value);
    }

    /** That for all values of a class. */
    private static TypeInformation.Encoder<Object> encoder(Object one, Class<?> type) throws IOException {
        if (one instanceof Tuple && type.getSuperclass() == Tuple.class) {
            return value -> tag(TUPLE, PARTS.encode(((Tuple) value).fields()));
        } else if (one instanceof List<?> || one instanceof Set<?> && !(one instanceof SortedSet<?>)) {
            return value -> tag(value instanceof List<?> ? LIST : SET, PARTS.encode(new ArrayList<>((Collection<?>) value)));
        } else if (one instanceof Map<?, ?> && !(one instanceof SortedMap<?, ?>)) {
            return value -> tag(MAP, PARTS.encode(
                    ((Map<?, ?>) value).entrySet().stream().flatMap(e -> Stream.of(e.getKey(), e.getValue())).toList()));
        }
        TypeInformation<Object> named = TypeInformation.ofType(type);
        int simple = Types.SIMPLE.indexOf(named);
        if (simple >= 0) {
            return value -> tag(simple, named.encode(value));
        } else if (named == Types.ANY || type.getName().startsWith("org.apache.avro.")) {
            throw new IOException("a " + type.getName() + " does not tell its whole type: name it, as with returns(...)");
        }
        CLASSES.putIfAbsent(type.getName(), type);
        byte[] name = type.getName().getBytes(UTF_8);
        return value -> tag(NAMED, NAME_AND_VALUE.encode(List.of(name, named.encode(value))));
    }

    static Object decode(byte[] data, int at, int length) throws IOException {
        int tag = length == 0 ? -1 : data[at];
        if (tag >= 0 && tag < Types.SIMPLE.size()) {
            return Types.SIMPLE.get(tag).decode(data, at + 1, length - 1);
        }
        return switch (tag) {
            case TUPLE -> tuple(PARTS.decode(data, at + 1, length - 1));
            case LIST -> PARTS.decode(data, at + 1, length - 1);
            case SET -> new LinkedHashSet<>(PARTS.decode(data, at + 1, length - 1));
            case MAP -> map(PARTS.decode(data, at + 1, length - 1));
            case NAMED -> named(NAME_AND_VALUE.decode(data, at + 1, length - 1));
            default -> throw new IOException("a value was written with another type than Types.ANY, as which it is read");
        };
    }

    private static byte[] tag(int tag, byte[] value) {
        byte[] tagged = new byte[1 + value.length];
        tagged[0] = (byte) tag;
        System.arraycopy(value, 0, tagged, 1, value.length);
        return tagged;
    }

    private static Tuple tuple(List<Object> fields) {
        return switch (fields.size()) {
            case 2 -> Tuple2.of(fields.get(0), fields.get(1));
            case 3 -> Tuple3.of(fields.get(0), fields.get(1), fields.get(2));
            case 4 -> Tuple4.of(fields.get(0), fields.get(1), fields.get(2), fields.get(3));
            default -> Tuple.newInstance(fields.size()); // which refuses
        };
    }

    private static Map<Object, Object> map(List<Object> parts) {
        Map<Object, Object> map = new LinkedHashMap<>();
        for (int i = 0; i < parts.size(); i += 2) {
            map.put(parts.get(i), parts.get(i + 1));
        }
        return map;
    }

    private static Object named(List<byte[]> parts) throws IOException {
        String name = new String(parts.get(0), UTF_8);
        try {
            if (!CLASSES.containsKey(name)) {
                CLASSES.put(name, Class.forName(name, false, Thread.currentThread().getContextClassLoader()));
            }
        } catch (ClassNotFoundException e) {
            throw new IOException("a stored value is a " + name + ", and the program has no such class", e);
        }
        return TypeInformation.of(CLASSES.get(name)).decode(parts.get(1));
    }
}
