package io.holdfast.types;

import static java.lang.invoke.MethodType.methodType;

import com.fasterxml.jackson.databind.JavaType;
import io.holdfast.runtime.Copier;
import io.holdfast.runtime.Copier.Room;
import io.holdfast.runtime.Shape;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.*;
import java.util.function.Supplier;

/**
 * Makes a {@link Copier} for a type that is encoded as JSON. The copier refuses every value that fails the test of {@link Plain},
 * and some others.
 */
final class Copiers {
    static final Copier REFUSES = (value, room) -> room.refuse();
    static final Copier SAME = (value, room) -> value;
    private static final Copier TEXT = (value, room) -> room.take(((String) value).length()) ? value : null;
    /**
     * The size, in bits, at which a big number is no longer copied. Jackson refuses to read numbers with more than 1,000 digits,
     * so such values must go through the encoding.
     */
    private static final int NUMBER_BITS = 1024;
    private static final int MOST_FIELDS = 256;
    private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();

    /** The copiers of the classes seen so far. A recursive class finds null here while its copier is being built. */
    private final Map<JavaType, Copier> begun = new HashMap<>();

    private Copiers() {}

    static Copier of(JavaType declared) {
        return new Copiers().make(declared);
    }

    private Copier make(JavaType declared) {
        Class<?> type = declared.getRawClass();
        if (type == String.class) {
            return TEXT;
        } else if (type == BigDecimal.class || type == BigInteger.class) {
            return (value, room) -> {
                BigInteger digits = value instanceof BigDecimal number ? number.unscaledValue() : (BigInteger) value;
                return value.getClass() == type && digits.bitLength() < NUMBER_BITS && room.take(NUMBER_BITS) ? value : room.refuse();
            };
        } else if (Shape.isScalar(type) || Plain.TIMES.contains(type)) {
            return SAME;
        } else if (type.isEnum()) {
            return Plain.isAnnotated(type) ? REFUSES : SAME;
        } else if (declared.isArrayType()) {
            return array(type, make(declared.getContentType()));
        } else if (type == List.class || type == ArrayList.class || type == Collection.class) {
            return collection(ArrayList.class, ArrayList::new, make(declared.getContentType()));
        } else if (type == Set.class || type == HashSet.class) {
            return collection(HashSet.class, HashSet::new, make(declared.getContentType()));
        } else if ((type == Map.class || type == HashMap.class) && Plain.MAP_KEYS.contains(declared.getKeyType().getRawClass())) {
            Copier contents = make(declared.getContentType());
            // Refuse to copy long keys, because Jackson refuses to read long names.
            Copier keys = declared.getKeyType().hasRawClass(String.class)
                    ? (key, room) -> ((String) key).length() < NUMBER_BITS ? TEXT.copy(key, room) : room.refuse() : SAME;
            return type == Map.class ? map(LinkedHashMap.class, LinkedHashMap::new, keys, contents)
                    : map(type, HashMap::new, keys, contents);
        }
        return declared.isContainerType() ? REFUSES : object(declared);
    }

    static Copier array(Class<?> type, Copier element) {
        return (value, room) -> {
            int length = Array.getLength(value);
            if (value.getClass() != type || !room.take((long) length * Long.BYTES)) {
                return room.refuse();
            }
            Object copy = Array.newInstance(type.getComponentType(), length);
            System.arraycopy(value, 0, copy, 0, length);
            if (copy instanceof Object[] elements) {
                for (int i = 0; i < length; i++) {
                    elements[i] = room.part(element, elements[i]);
                }
            }
            return copy;
        };
    }

    /** Copies collections that are read as instances of {@code read}. */
    static Copier collection(Class<?> read, Supplier<Collection<Object>> empty, Copier element) {
        return (value, room) -> {
            if (value.getClass() != read && !Shape.of(value.getClass()).mayArriveAs(read)) {
                return room.refuse();
            }
            Collection<Object> copy = empty.get();
            for (Object each : (Collection<?>) value) {
                Object part = room.part(element, each);
                if (!room.take(0)) {
                    break;
                }
                copy.add(part);
            }
            return copy;
        };
    }

    /** Copies maps that are read as instances of {@code read}. */
    static Copier map(Class<?> read, Supplier<Map<Object, Object>> empty, Copier keys, Copier contents) {
        return (value, room) -> {
            if (value.getClass() != read && !Shape.of(value.getClass()).mayArriveAs(read)) {
                return room.refuse();
            }
            Map<Object, Object> copy = empty.get();
            for (Map.Entry<?, ?> entry : ((Map<?, ?>) value).entrySet()) {
                Object key = room.part(keys, entry.getKey());
                Object content = room.part(contents, entry.getValue());
                if (key == null || !room.take(0)) {
                    return room.refuse();
                }
                copy.put(key, content);
            }
            return copy;
        };
    }

    private Copier object(JavaType declared) {
        Class<?> type = declared.getRawClass();
        Shape shape = Shape.of(type);
        if (begun.containsKey(declared)) {
            return (value, room) -> begun.get(declared).copy(value, room);
        } else if (!Plain.hasPlainFields(type) || begun.size() > MOST_FIELDS || shape.fields.size() > MOST_FIELDS
                || shape.fields.size() < shape.allFields.size()) { // encoding would lose the transient fields
            return REFUSES;
        }
        begun.put(declared, REFUSES);
        Copier[] parts = shape.fields.stream().map(field -> make(Plain.typeOf(field, declared))).toArray(Copier[]::new);
        int bytes = shape.fields.stream().mapToInt(field -> field.getName().length() + Long.BYTES).sum();
        try {
            MethodHandle copy = type.isRecord() ? ofRecord(type, parts) : ofFields(type, parts);
            begun.put(declared, (value, room) -> {
                try {
                    return value.getClass() == type && room.take(bytes) ? (Object) copy.invokeExact(value, room) : room.refuse();
                } catch (Error e) {
                    throw e;
                } catch (Throwable e) { // a constructor has thrown this, and will do so again when the value is decoded
                    return room.refuse();
                }
            });
        } catch (ReflectiveOperationException | IllegalArgumentException e) {
            return REFUSES;
        }
        return begun.get(declared);
    }

    /** Returns a handle that takes an object and a {@code Room}, and returns the copy of one field. */
    private static MethodHandle copyOf(Field field, Copier copier) throws ReflectiveOperationException {
        MethodHandle get = LOOKUP.unreflectGetter(field);
        if (field.getType().isPrimitive()) {
            return MethodHandles.dropArguments(get.asType(methodType(field.getType(), Object.class)), 1, Room.class);
        }
        MethodHandle part = MethodHandles.insertArguments(
                LOOKUP.findVirtual(Room.class, "part", methodType(Object.class, Copier.class, Object.class)), 1, copier);
        part = MethodHandles.permuteArguments(part, methodType(Object.class, Object.class, Room.class), 1, 0);
        return MethodHandles.filterArguments(part, 0, get.asType(methodType(Object.class, Object.class)))
                .asType(methodType(field.getType(), Object.class, Room.class));
    }

    /** Like Jackson, the handle calls the constructor without arguments and sets every field. The JVM compiles it as one method. */
    private static MethodHandle ofFields(Class<?> type, Copier[] parts) throws ReflectiveOperationException {
        Shape shape = Shape.of(type);
        MethodHandle fill = MethodHandles.dropArguments(MethodHandles.identity(Object.class), 1, Object.class, Room.class);
        for (int i = 0; i < parts.length; i++) {
            Field field = shape.fields.get(i);
            MethodHandle set = LOOKUP.unreflectSetter(field).asType(methodType(void.class, Object.class, field.getType()));
            fill = MethodHandles.foldArguments(fill, MethodHandles.collectArguments(set, 1, copyOf(field, parts[i])));
        }
        return MethodHandles.foldArguments(fill, shape.constructor(LOOKUP).asType(methodType(Object.class)));
    }

    private static MethodHandle ofRecord(Class<?> type, Copier[] parts) throws ReflectiveOperationException {
        Shape shape = Shape.of(type);
        MethodHandle make = MethodHandles.dropArguments(shape.constructor(LOOKUP), parts.length, Object.class, Room.class);
        for (int i = parts.length - 1; i >= 0; i--) {
            make = MethodHandles.foldArguments(make, i, copyOf(shape.fields.get(i), parts[i]));
        }
        return make.asType(methodType(Object.class, Object.class, Room.class));
    }
}
