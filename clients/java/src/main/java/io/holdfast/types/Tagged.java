package io.holdfast.types;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.holdfast.runtime.Copier;
import io.holdfast.runtime.Shape;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** The encoding {@link Types#ANY}: a byte that says what the value is, and then the value. */
final class Tagged {
    private record Named(byte[] name, TypeInformation<?> type) {}

    private static final int TUPLE = 32;
    private static final int LIST = 33;
    private static final int SET = 34;
    private static final int MAP = 35;
    private static final int NAMED = 36;
    private static final int EXACT = 37;
    private static final TypeInformation<List<Object>> PARTS = Types.ANY.asList();
    private static final TypeInformation<List<byte[]>> BYTES_LIST = Types.BYTES.asList();
    private static final Map<String, Class<?>> CLASSES = new ConcurrentHashMap<>();
    private static final Map<String, Named> NAMED_TYPES = new ConcurrentHashMap<>();
    /** Finds a recently read class without making a string of its name. The elements are immutable, so data races are harmless. */
    private static final Named[] RECENT = new Named[64];
    private static final VarHandle LENGTH = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
    private static final Map<Class<?>, TypeInformation.FormEncoder<Object>> ENCODERS = new ConcurrentHashMap<>();
    private static final ClassValue<Copier> COPIERS = new ClassValue<>() {
        @Override
        protected Copier computeValue(Class<?> type) {
            return copier(type);
        }
    };

    private Tagged() {}

    static Object copy(Object value, Copier.Room room) {
        return COPIERS.get(value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass()).copy(value, room);
    }

    /** Creates the copier for all values of a class. The copier mirrors {@link #encoder}. */
    private static Copier copier(Class<?> type) {
        if (type.getSuperclass() == Tuple.class) {
            return (value, room) -> {
                List<Object> fields = new ArrayList<>(((Tuple) value).fields());
                fields.replaceAll(field -> room.part(Tagged::copy, field));
                return tuple(fields);
            };
        } else if (List.class.isAssignableFrom(type)) {
            return Copiers.collection(ArrayList.class, ArrayList::new, Tagged::copy);
        } else if (Set.class.isAssignableFrom(type) && !SortedSet.class.isAssignableFrom(type)) {
            return Copiers.collection(LinkedHashSet.class, LinkedHashSet::new, Tagged::copy);
        } else if (Map.class.isAssignableFrom(type) && !SortedMap.class.isAssignableFrom(type)) {
            return Copiers.map(LinkedHashMap.class, LinkedHashMap::new, Tagged::copy, Tagged::copy);
        } else if (type == String.class) {
            return (value, room) -> room.take(((String) value).length()) && Types.isWellFormed((String) value) ? value : room.refuse();
        } else if (type == byte[].class) {
            return Copiers.array(type, Copiers.SAME);
        }
        TypeInformation<Object> named = TypeInformation.ofType(type);
        if (Types.SIMPLE.contains(named)) {
            return Copiers.SAME;
        }
        return named == Types.ANY || named.copier() == null || type.getName().startsWith("org.apache.avro.") ? Copiers.REFUSES
                : named.copier();
    }

    static byte[] encode(Object value, Form form) throws IOException {
        Class<?> type = value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass();
        TypeInformation.FormEncoder<Object> encoder = ENCODERS.get(type);
        if (encoder == null) {
            encoder = encoder(value, type);
            ENCODERS.put(type, encoder);
        }
        return encoder.encode(value, form);
    }

    /** Makes the encoder for all values of a class. */
    private static TypeInformation.FormEncoder<Object> encoder(Object one, Class<?> type) throws IOException {
        if (one instanceof Tuple && type.getSuperclass() == Tuple.class) {
            return (value, form) -> parts(TUPLE, ((Tuple) value).fields(), form);
        } else if (one instanceof List<?>) {
            return container(LIST, type, ArrayList.class);
        } else if (one instanceof Set<?> && !(one instanceof SortedSet<?>)) {
            return container(SET, type, LinkedHashSet.class);
        } else if (one instanceof Map<?, ?> && !(one instanceof SortedMap<?, ?>)) {
            return container(MAP, type, LinkedHashMap.class);
        }
        TypeInformation<Object> named = TypeInformation.ofType(type);
        int simple = Types.SIMPLE.indexOf(named);
        if (simple >= 0) {
            return (value, form) -> tag(simple, named.encode(value));
        } else if (type.getName().startsWith("org.apache.avro.")) {
            throw new IOException("a " + type.getName() + " does not reveal its full type: name it, as with returns(...)");
        } else if (named == Types.ANY) {
            return (value, form) -> {
                try {
                    if (form == Form.UNCHECKED) {
                        throw new Loss("the value's class does not reveal its full type");
                    }
                    return tag(EXACT, Exact.encode(value));
                } catch (Loss loss) {
                    throw refusal(value, loss);
                }
            };
        }
        CLASSES.putIfAbsent(type.getName(), type);
        byte[] head = tag(NAMED, BYTES_LIST.encode(List.of(type.getName().getBytes(UTF_8))));
        return (value, form) -> {
            byte[] content = named.encode(value, form);
            byte[] all = Arrays.copyOf(head, head.length + Integer.BYTES + content.length);
            LENGTH.set(all, head.length, content.length);
            System.arraycopy(content, 0, all, head.length + Integer.BYTES, content.length);
            return all;
        };
    }

    static IOException refusal(Object value, Loss loss) {
        return new IOException("a " + value.getClass().getName() + " cannot be sent or stored: " + loss.getMessage()
                + ". Change the class, make the field transient, or give the type an encoding with TypeInformation.of(encoder, decoder)");
    }

    /** Makes the encoder of a list, a set or a map. A value with the given tag is read as an instance of {@code read}. */
    private static TypeInformation.FormEncoder<Object> container(int tag, Class<?> type, Class<?> read) {
        boolean keepsClass = Shape.of(type).mayArriveAs(read);
        return (value, form) -> {
            try {
                if (!keepsClass && form == Form.EXACT) {
                    return tag(EXACT, Exact.encode(value));
                } else if (!keepsClass && form == Form.PLAIN) {
                    new Loss("it comes back as a " + read.getName()).report(value, form);
                }
            } catch (Loss loss) {
                loss.report(value, form);
            }
            return parts(tag, value instanceof Map<?, ?> map
                    ? map.entrySet().stream().flatMap(e -> Stream.of(e.getKey(), e.getValue())).toList() : (Collection<?>) value, form);
        };
    }

    private static byte[] parts(int tag, Collection<?> parts, Form form) throws IOException {
        List<byte[]> encoded = new ArrayList<>(parts.size());
        for (Object part : parts) {
            encoded.add(Types.ANY.encode(part, form));
        }
        return tag(tag, BYTES_LIST.encode(encoded));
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
            case NAMED -> named(data, at + 1, at + length);
            case EXACT -> Exact.decode(data, at + 1, length - 1);
            default -> throw new IOException("a value is read as Types.ANY, but was written with another type");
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

    /** Decodes a list of two elements: the name of a class, and a value of that class. */
    private static Object named(byte[] data, int at, int end) throws IOException {
        int nameBytes = elementBytes(data, at, end);
        int next = at + Integer.BYTES + nameBytes;
        return typeNamed(data, at + Integer.BYTES, next).decode(data, next + Integer.BYTES, elementBytes(data, next, end));
    }

    /** Returns the type of the class whose name is in the given range. */
    private static TypeInformation<?> typeNamed(byte[] data, int from, int to) throws IOException {
        int place = (31 * (to - from) + data[to - 1]) & RECENT.length - 1;
        Named recent = RECENT[place];
        if (recent != null && Arrays.equals(recent.name, 0, recent.name.length, data, from, to)) {
            return recent.type;
        }
        String name = new String(data, from, to - from, UTF_8);
        Named named = NAMED_TYPES.get(name);
        if (named == null) {
            named = new Named(Arrays.copyOfRange(data, from, to), TypeInformation.of(classOf(name)).asExact());
            NAMED_TYPES.put(name, named);
        }
        RECENT[place] = named;
        return named.type;
    }

    private static int elementBytes(byte[] data, int at, int end) throws IOException {
        int size = end - at < Integer.BYTES ? -1 : (int) LENGTH.get(data, at);
        if (size < 0 || size > end - at - Integer.BYTES) {
            throw new IOException("the encoded list is truncated: the list ends within an element");
        }
        return size;
    }

    static Class<?> classOf(String name) throws IOException {
        try {
            if (!CLASSES.containsKey(name)) {
                CLASSES.put(name, Class.forName(name, false, Thread.currentThread().getContextClassLoader()));
            }
        } catch (ClassNotFoundException e) {
            throw new IOException("a stored value is a " + name + ", and the program has no such class. If the class was renamed or "
                    + "moved, give it its former name again", e);
        }
        return CLASSES.get(name);
    }
}
